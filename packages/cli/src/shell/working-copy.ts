/**
 * A copy that is worked on in place of the cluster: a shadow copy, or the CIB in the file that `CIB_file` names, as with
 * Pacemaker's programs. Requests that only read, or that change the CIB, are answered from it; what else the cluster is asked
 * to do is refused. No command needs to know of copies to leave the cluster alone.
 */
import { readFileSync, renameSync, statSync, writeFileSync } from 'node:fs';
import { hostname } from 'node:os';
import type { ChangeRequest, StatusReport } from '@systole/api';
import { Client, routes, type Transport, type TransportRequest } from '@systole/api/client';
import { afterConfigurationChange, applyChange, type Cib, exportCib, formatVersion } from '@systole/cib';
import { SystoleError } from '@systole/kernel';
import { readClusterState, reportStatus, resourceRows } from '@systole/pe';
import { decodeText } from '@systole/language/decode';
import { readCibXml } from './cib-xml.ts';
import { readShadow, writeShadow } from './shadow-copies.ts';
import { clusterTimeZone } from './time-zone.ts';

/** Which copy is worked on. */
export type CopyInUse = { readonly shadow: string } | { readonly file: string };

/** `the shadow copy test` */
export const titleOf = (copy: CopyInUse): string =>
  'shadow' in copy ? `the shadow copy ${copy.shadow}` : `the file ${copy.file} (CIB_file)`;

/** How to work on the cluster again. */
const wayBack = (copy: CopyInUse): string =>
  'shadow' in copy
    ? 'For the cluster itself: cib use live; or without --cib, SYSTOLE_SHADOW and CIB_shadow'
    : 'For the cluster itself: unset CIB_file';

export const refusal = (copy: CopyInUse): SystoleError =>
  new SystoleError(
    'refused',
    `that is done by the cluster itself, and you work on ${titleOf(copy)}: nothing was done. ${wayBack(copy)}`,
  );

const readCopy = (copy: CopyInUse): Cib => ('shadow' in copy ? readShadow(copy.shadow) : readCibFile(copy.file));

function readCibFile(file: string): Cib {
  let text: string;
  try {
    text = decodeText(readFileSync(file), file);
  } catch (error) {
    if (!(error instanceof Error && 'code' in error && 'syscall' in error)) throw error;
    throw new SystoleError('notFound', `cannot read ${file}, which CIB_file names: ${error.message}`, { cause: error });
  }
  return readCibXml(text, file).cib;
}

function writeCopy(copy: CopyInUse, cib: Cib): void {
  if ('shadow' in copy) {
    writeShadow(copy.shadow, cib);
    return;
  }
  // Whole or not at all; the file keeps its mode.
  const aside = `${copy.file}.new`;
  try {
    writeFileSync(aside, exportCib(cib), { mode: statSync(copy.file).mode & 0o777, flush: true });
    renameSync(aside, copy.file);
  } catch (error) {
    throw new SystoleError('failed', `cannot write ${copy.file}: ${(error as Error).message}`, { cause: error });
  }
}

/** `live` answers what the copy cannot know: what happened, and what the cluster's machines have. */
export async function requestOfCopy(
  copy: CopyInUse,
  live: Transport,
  request: TransportRequest,
): ReturnType<Transport['request']> {
  const isStatus = request.method === 'GET' && request.path === routes.status;
  const answer = isStatus ? statusOf(readCopy(copy), await whoAnswers(live)) : answerFrom(copy, request);
  if (answer !== undefined) return { status: 200, body: JSON.stringify(answer) };
  if (request.method === 'POST') throw refusal(copy);
  return await live.request(request);
}

function answerFrom(copy: CopyInUse, { method, path, body = '' }: TransportRequest): unknown {
  if (method === 'POST') return path === routes.change ? change(copy, JSON.parse(body) as ChangeRequest) : undefined;
  if (path === routes.cib) return { cib: readCopy(copy) };
  // Nothing comes of a change in a copy, so that there is nothing to wait for.
  return path.startsWith(routes.wait) ? { isIdle: true } : undefined;
}

function change(copy: CopyInUse, request: ChangeRequest): unknown {
  const before = readCopy(copy);
  const changed = applyChange(before, request.change);
  if (!changed.ok)
    throw new SystoleError('conflict', `${titleOf(copy)} has changed meanwhile`, {
      details: { conflicts: changed.error },
    });
  const version = afterConfigurationChange(before.version);
  writeCopy(copy, { ...changed.value, version });
  return { version, text: formatVersion(version) };
}

type Identity = Pick<StatusReport, 'node' | 'cluster' | 'dc'>;

/** Copies are also worked on where no daemon runs. */
async function whoAnswers(live: Transport): Promise<Identity> {
  try {
    return await new Client(live).status();
  } catch (error) {
    if (!(error instanceof SystoleError)) throw error;
    return { node: hostname(), cluster: 'copy' };
  }
}

/** The cluster as it is in the copy: as it was when that was made, with what was configured since. */
function statusOf(cib: Cib, { node, cluster, dc = node }: Identity): StatusReport {
  const timeZone = clusterTimeZone();
  const clusterState = readClusterState(cib, Date.now(), { timeZone });
  const { nodes } = reportStatus(clusterState, { isComplete: true });
  const { hasQuorum = true } = cib.header;
  return {
    format: 'systole-status/1',
    cluster,
    node,
    dc,
    timeZone,
    quorate: hasQuorum,
    quorum: { state: hasQuorum ? 'held' : 'lost', reason: 'as it is in the copy' },
    cibVersion: formatVersion(cib.version),
    nodes: nodes.map((row) => ({ ...row, isDc: row.name === dc })),
    resources: resourceRows(clusterState, { isComplete: true }),
    transition: { state: 'idle', controller: 'copy' },
    fencing: [],
    failures: [],
    messages: [
      { level: 'warning', text: 'this is a copy, and not the cluster as it is now' },
      ...clusterState.messages,
    ],
  };
}
