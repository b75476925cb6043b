/** Commands that are asked about a CIB in a file (`CIB_file`) instead of the cluster's own. */
import { applyChange, type Cib, diff, emptyCib, exportCib, formatVersion, importCib } from '@systole/cib';
import { checkChangedCib } from '@systole/cib/schema';
import { fail, ok, type Result } from '@systole/kernel';
import { type ClusterState, readClusterState } from '@systole/pe';
import { statusRows } from '@systole/status/status-rows';
import {
  type CommandContext,
  type CommandOutput,
  exitCodes,
  failure,
  needsCluster,
  success,
} from './command-context.ts';

/** What the command is told as the CIB in `text` shows it; the live one without a text. */
export function withCibFile(live: CommandContext, text: string | true | undefined): Result<CommandContext, string> {
  if (typeof text !== 'string') return ok(live);
  if (live.refusesFiles === true)
    return fail('the daemon does not work on files; upgrade the helper programs, which do');
  const imported = importCib(text);
  if (!imported.ok) return fail(`the CIB in the file cannot be read: ${imported.error.message}`);
  const { cib } = imported.value;
  const clusterState = (): ClusterState => readClusterState(cib, Date.now(), live);
  return ok({
    ...live,
    cib,
    isCurrent: true,
    isQuorate: cib.header.hasQuorum ?? false,
    clusterState,
    lastChange: () => undefined,
    saveFile: () => failure(exitCodes.unsupported, 'this file is only read; to change a file, set CIB_file'),
    status: () => {
      const state = clusterState();
      const dc = state.nodes.find(({ isDc }) => isDc)?.name;
      const { dc: _live, ...status } = live.status();
      return { ...status, ...(dc === undefined ? {} : { dc }), ...statusRows(state, dc), fencing: [] };
    },
    changes: () => [],
    untilIdle: () => Promise.resolve(true),
    request: () => Promise.resolve({ ok: false, code: 'invalid', message: 'that cannot be done to a file' }),
  });
}

/** The context of a command that runs without a daemon: an empty cluster, in whose place the command puts its file. */
export function offlineContext(
  place: Pick<CommandContext, 'self' | 'timeZone' | 'wall' | 'readFile' | 'agents'>,
): CommandContext {
  return {
    ...place,
    cib: emptyCib,
    isQuorate: false,
    isCurrent: true,
    clusterState: () => readClusterState(emptyCib, place.wall, place),
    status: () => ({
      format: 'systole-status/1',
      cluster: '',
      node: place.self,
      quorate: false,
      quorum: { state: 'lost', reason: 'this is a file' },
      cibVersion: formatVersion(emptyCib.version),
      nodes: [],
      resources: [],
      transition: { state: 'idle', controller: 'following' },
      fencing: [],
      failures: [],
      messages: [],
    }),
    changes: () => [],
    untilIdle: () => Promise.resolve(true),
    request: () => Promise.resolve({ ok: false, code: 'invalid', message: 'that cannot be done to a file' }),
  };
}

/** Runs a command whose changes of the configuration go into the file; the answer has the file as it is to be. */
export async function editCibFile(
  live: CommandContext,
  text: string,
  run: (context: CommandContext) => CommandOutput | Promise<CommandOutput>,
): Promise<CommandOutput> {
  const given = withCibFile(live, text);
  if (!given.ok) return failure(exitCodes.unreadable, given.error);
  let { cib } = given.value;
  let hasRequested = false;
  const saveFile = (edited: Cib): CommandOutput => {
    const applied = applyChange(cib, diff(cib, edited));
    const after = applied.ok ? applied.value : edited;
    // A file never reaches admission control, but it must stay valid.
    const checked = checkChangedCib(cib, after);
    if (!checked.ok)
      return failure(
        exitCodes.invalidConfiguration,
        ...checked.error.map(({ path, message }) => `${path}: ${message}`),
      );
    const isSame = after === cib && edited.header === cib.header && edited.version === cib.version;
    if (!isSame)
      cib = {
        ...after,
        header: edited.header,
        version: edited.version === cib.version ? after.version : edited.version,
      };
    return success();
  };
  const output = await run({
    ...given.value,
    get cib() {
      return cib;
    },
    saveFile,
    request: (request) => {
      hasRequested = true;
      return given.value.request(request);
    },
  });
  if (hasRequested) return needsCluster;
  return cib === given.value.cib ? output : { ...output, files: { ...output.files, cib: exportCib(cib) } };
}
