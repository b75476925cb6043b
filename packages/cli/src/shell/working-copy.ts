/**
 * Redirects requests to a copy of the CIB: a shadow copy, or the file named by `CIB_file` as in Pacemaker's tools.
 * Reads and CIB changes are served from the copy, and all other actions are refused. Commands therefore need no special
 * code to leave the cluster unchanged.
 */
import { readFileSync } from 'node:fs';
import { hostname } from 'node:os';
import type { ChangeRequest, StatusReport } from '@systole/api';
import { Client, routes, type Transport, type TransportRequest } from '@systole/api/client';
import { afterConfigurationChange, applyChange, type Cib, exportCib, formatVersion, policyInput } from '@systole/cib';
import { defined, SystoleError } from '@systole/kernel';
import { version as ownVersion } from '@systole/kernel/version';
import { replaceFile } from '@systole/linux/system/replace-file';
import { readClusterState, reportStatus, resourceRows } from '@systole/pe';
import { decodeText } from '@systole/language/text/decode';
import { readCibXml } from './cib-xml.ts';
import { ignoreRequestError } from './failure.ts';
import { readShadow, writeShadow } from './shadow-copies.ts';
import { clusterTimeZone } from '../host/time-zone.ts';

/** Identifies the copy in use. */
export type CopyInUse = { readonly shadow: string } | { readonly file: string };

/** Names the copy for messages: `the shadow copy test`. */
export const titleOf = (copy: CopyInUse): string =>
  'shadow' in copy ? `the shadow copy ${copy.shadow}` : `the file ${copy.file} (CIB_file)`;

/** Explains how to switch back to the live cluster. */
const wayBack = (copy: CopyInUse): string =>
  'shadow' in copy
    ? 'To use the live cluster, run cib use live, or omit --cib, SYSTOLE_SHADOW and CIB_shadow'
    : 'To use the live cluster, unset CIB_file';

export const refusal = (copy: CopyInUse): SystoleError =>
  new SystoleError(
    'refused',
    `this command requires the live cluster, but you are working on ${titleOf(copy)}; nothing was done. ${wayBack(copy)}`,
  );

const readCopy = (copy: CopyInUse): Cib => ('shadow' in copy ? readShadow(copy.shadow) : readCibFile(copy.file));

function readCibFile(file: string): Cib {
  let text: string;
  try {
    text = decodeText(readFileSync(file), file);
  } catch (error) {
    if (!(error instanceof Error && 'code' in error && 'syscall' in error)) throw error;
    throw new SystoleError('notFound', `cannot read ${file} (from CIB_file): ${error.message}`, { cause: error });
  }
  return readCibXml(text, file).cib;
}

async function writeCopy(copy: CopyInUse, cib: Cib): Promise<void> {
  if ('shadow' in copy) {
    writeShadow(copy.shadow, cib);
    return;
  }
  await replaceFile(copy.file, exportCib(cib)).catch((error: Error) => {
    throw new SystoleError('failed', `cannot write ${copy.file}: ${error.message}`, { cause: error });
  });
}

/** Serves a request from the copy. Reads that the copy cannot serve, such as the history, are passed on to `live`. */
export async function requestOfCopy(
  copy: CopyInUse,
  live: Transport,
  request: TransportRequest,
): ReturnType<Transport['request']> {
  const isStatus = request.method === 'GET' && request.path === routes.getStatus.path;
  const answer = isStatus ? statusOf(readCopy(copy), await peerIdentity(live)) : await answerFrom(copy, request);
  if (answer !== undefined) return { status: 200, body: JSON.stringify(answer) };
  if (request.method === 'POST') throw refusal(copy);
  return await live.request(request);
}

async function answerFrom(copy: CopyInUse, { method, path, body = '' }: TransportRequest): Promise<unknown> {
  if (method === 'POST')
    return path.split('?')[0] === routes.changeConfiguration.path
      ? await change(copy, JSON.parse(body) as ChangeRequest)
      : undefined;
  if (path === routes.getCib.path) return { cib: readCopy(copy) };
  // Changing a copy triggers no actions, so there is nothing to wait for.
  return path.startsWith(routes.waitUntilIdle.path) ? { isIdle: true } : undefined;
}

async function change(copy: CopyInUse, request: ChangeRequest): Promise<unknown> {
  const before = readCopy(copy);
  const changed = applyChange(before, request.change);
  if (!changed.ok)
    throw new SystoleError('conflict', `${titleOf(copy)} was modified concurrently`, {
      details: { conflicts: changed.error },
    });
  const version = afterConfigurationChange(before.version);
  await writeCopy(copy, { ...changed.value, version });
  return { version, text: formatVersion(version) };
}

type Identity = Pick<StatusReport, 'node' | 'cluster' | 'dc' | 'version'>;

/** Returns the daemon's node, cluster and version, with placeholders if no daemon is running. */
async function peerIdentity(live: Transport): Promise<Identity> {
  return (
    (await new Client(live).status().catch(ignoreRequestError)) ?? {
      node: hostname(),
      cluster: 'copy',
      version: ownVersion,
    }
  );
}

/** Builds a status report from the copy: the state when it was created, plus later configuration changes. */
function statusOf(cib: Cib, { node, cluster, dc = node, version }: Identity): StatusReport {
  const timeZone = clusterTimeZone();
  const clusterState = readClusterState(policyInput(cib, 'recorded'), { now: Date.now(), timeZone });
  const { nodes } = reportStatus(clusterState, { isComplete: true });
  const { hasQuorum = true } = cib.header;
  return {
    format: 'systole-status/1',
    cluster,
    node,
    ...defined({ version }),
    dc,
    timeZone,
    quorate: hasQuorum,
    quorum: { state: hasQuorum ? 'held' : 'lost', reason: 'as recorded in the copy' },
    cibVersion: formatVersion(cib.version),
    nodes: nodes.map((row) => ({ ...row, isDc: row.name === dc })),
    resources: resourceRows(clusterState, { isComplete: true }),
    transition: { state: 'idle', controller: 'copy' },
    fencing: [],
    failures: [],
    messages: [
      { level: 'warning', text: 'this status is from a copy of the CIB, not from the live cluster' },
      ...clusterState.messages,
    ],
  };
}
