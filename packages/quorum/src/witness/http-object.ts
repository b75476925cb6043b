/** The contents of an HTTP witness's object, and the requests that read and write it. */
import type { NodeId } from '@systole/kernel';
import type { UpToDateNodes } from '../voters/up-to-date-nodes.ts';
import { sameView, type ViewName } from '../voters/view-name.ts';

/** The JSON contents of the object. */
export interface HttpRecord extends UpToDateNodes {
  readonly cluster: string;
  readonly node: NodeId;
  readonly incarnation: number;
  readonly view: ViewName;
  readonly members: readonly NodeId[];
  readonly base: { readonly generation: number; readonly revision: number };
  /** Incremented on each renewal, so that the ETag changes. 0 if the vote has never been held. */
  readonly sequence: number;
  /** The lease has ended early. */
  readonly isReleased?: boolean;
  /** Unique for each write of a check, because many servers derive the ETag from the contents. */
  readonly check?: string;
}

export type HttpRequest =
  | { readonly type: 'get' }
  /** A conditional write: only if the object still has this ETag or, if `ifEtag` is undefined, does not exist. */
  | { readonly type: 'put'; readonly ifEtag: string | undefined; readonly body: string };

export type HttpAnswer =
  /** The object's contents. `etag` is undefined if it does not exist. */
  | { readonly type: 'read'; readonly etag: string | undefined; readonly body: string }
  /** The write succeeded, and this is the object's new ETag. */
  | { readonly type: 'written'; readonly etag: string }
  /** The write was rejected because another node had changed the object. */
  | { readonly type: 'changed' }
  | { readonly type: 'failed'; readonly problem: string };

export const put = (ifEtag: string | undefined, record: HttpRecord): HttpRequest => ({
  type: 'put',
  ifEtag,
  body: JSON.stringify(record),
});

/** The record of a witness whose vote has never been held. */
export const unusedRecord = (cluster: string): HttpRecord => ({
  cluster,
  node: 0,
  incarnation: 0,
  view: { number: 0, hash: 0 },
  members: [],
  base: { generation: 0, revision: 0 },
  sequence: 0,
});

/**
 * The body of a write that the server must reject. If it is stored anyway, it may have replaced a valid lease, so it is
 * itself a lease that belongs to no node.
 */
export const staleRecord = (record: HttpRecord): HttpRecord => ({
  ...record,
  node: 0,
  incarnation: 0,
  sequence: record.sequence + 1,
  isReleased: false,
});

export const isStaleRecord = ({ node, incarnation, sequence, isReleased }: HttpRecord): boolean =>
  node === 0 && incarnation === 0 && sequence > 0 && isReleased !== true;

/** Whether the vote was neither acquired nor renewed between the two records. */
export const isSameLease = (a: HttpRecord | undefined, b: HttpRecord | undefined): boolean =>
  a !== undefined &&
  b !== undefined &&
  a.node === b.node &&
  a.incarnation === b.incarnation &&
  a.sequence === b.sequence &&
  sameView(a.view, b.view);

/**
 * Returns undefined if the object was not written by a cluster member. It is then treated as a lease, and replaced
 * after it expires.
 */
export function readRecord(body: string): HttpRecord | undefined {
  try {
    const record = JSON.parse(body) as Partial<HttpRecord> | null;
    const isOne =
      typeof record?.cluster === 'string' && typeof record.node === 'number' && Array.isArray(record.members);
    if (!isOne || typeof record.view?.number !== 'number') return undefined;
    const { newestOn, newestSince, ...lease } = record as HttpRecord;
    if (!Array.isArray(newestOn) || !newestOn.every((node) => typeof node === 'number')) return lease;
    return { ...lease, newestOn, ...(typeof newestSince === 'number' ? { newestSince } : {}) };
  } catch {
    return undefined;
  }
}
