/**
 * Checks that an HTTP server implements compare-and-swap. The check uses the witness's own object, because credentials
 * may be valid for no other, and leaves its lease and its record unchanged.
 */
import type { CheckFailure } from './check-schedule.ts';
import {
  type HttpAnswer,
  type HttpRecord,
  type HttpRequest,
  isStaleRecord,
  put,
  readRecord,
  staleRecord,
  unusedRecord,
} from './http-object.ts';

/** Yields each request, and takes its response. Returns undefined if the server has passed. */
export type HttpCheck = Generator<HttpRequest, CheckFailure | undefined, HttpAnswer>;

export const staleWriteAccepted = (header = 'If-Match or If-None-Match'): CheckFailure => ({
  kind: 'unsafe',
  problem: `the server ignores ${header}, so both sides of a split brain could get its vote`,
});

export const conditionHeader = (ifEtag: string | undefined): string =>
  ifEtag === undefined ? 'If-None-Match' : 'If-Match';

export const otherCluster = ({ cluster }: HttpRecord): string => `the object belongs to the cluster ${cluster}`;

const failure = (answer: HttpAnswer): CheckFailure =>
  answer.type === 'failed'
    ? { kind: 'failed', problem: answer.problem }
    : { kind: 'conflict', problem: 'the server rejects conditional writes that have the current ETag' };

/**
 * Two valid writes must succeed, two stale ones must fail, and a read must not return an earlier version. `etag` and
 * `record` are the object as last read. `id` must be unique for each check.
 */
export function* checkConditionalWrites(etag: string | undefined, record: HttpRecord, id: string): HttpCheck {
  const etags = [etag];
  // The second write uses the ETag from the response to the first, as a renewal does.
  for (const write of [1, 2]) {
    const answer = yield put(etags.at(-1), { ...record, check: `${id}.${write}` });
    if (answer.type !== 'written') return failure(answer);
    if (etags.includes(answer.etag))
      return { kind: 'unsafe', problem: 'the server returns the same ETag for different contents' };
    etags.push(answer.etag);
  }
  for (const ifEtag of [etags[1], undefined]) {
    const answer = yield put(ifEtag, staleRecord(record));
    if (answer.type === 'written') return staleWriteAccepted(conditionHeader(ifEtag));
    if (answer.type !== 'changed') return failure(answer);
  }
  const answer = yield { type: 'get' };
  if (answer.type !== 'read') return failure(answer);
  const isOutdated = answer.etag === undefined || etags.slice(0, -1).includes(answer.etag);
  return isOutdated ? { kind: 'unsafe', problem: 'the server or a proxy returns outdated contents' } : undefined;
}

/** The check of a witness that is about to be added. It creates the object, but never overwrites other data. */
export function* checkNewWitness(cluster: string, id: string): HttpCheck {
  const answer = yield { type: 'get' };
  if (answer.type !== 'read') return failure(answer);
  const record = readRecord(answer.body);
  if (record === undefined && !['', '{}'].includes(answer.body.trim()))
    return { kind: 'failed', problem: 'this URL already has other contents; use one that does not exist yet' };
  if (record !== undefined && record.cluster !== cluster) return { kind: 'failed', problem: otherCluster(record) };
  const found = record ?? unusedRecord(cluster);
  return yield* checkConditionalWrites(answer.etag, isStaleRecord(found) ? { ...found, isReleased: true } : found, id);
}
