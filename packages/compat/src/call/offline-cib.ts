/** Contexts for commands that work on a CIB file (`CIB_file`) instead of the cluster. */
import { admitChange } from '@systole/admission/admit-change';
import type { Override } from '@systole/api';
import {
  type AclUser,
  applyChange,
  checkAccess,
  type Cib,
  diff,
  emptyCib,
  exportCib,
  formatVersion,
  importCib,
  isAclEnabled,
  policyInput,
  readableCib,
  refusalText,
} from '@systole/cib';
import { fail, ok, type Result, withAdvice } from '@systole/kernel';
import { type ClusterState, readClusterState, resourceRows } from '@systole/pe';
import { nodeRows } from '@systole/status/status-rows';
import {
  type CommandContext,
  type CommandOutput,
  exitCodes,
  failure,
  needsCluster,
  success,
} from './command-context.ts';

/** A read-only context for the CIB in `text`; the live context if there is no text. */
export function withCibFile(live: CommandContext, text: string | true | undefined): Result<CommandContext, string> {
  if (typeof text !== 'string') return ok(live);
  if (live.refusesFiles === true)
    return fail(
      'the daemon does not process CIB files for this caller; set CIB_file, or upgrade the tools on this node',
    );
  const imported = importCib(text);
  if (!imported.ok) return fail(`cannot parse the CIB file: ${imported.error.message}`);
  const { cib } = imported.value;
  const clusterState = (): ClusterState =>
    readClusterState(policyInput(cib, 'recorded'), { now: live.wall, timeZone: live.timeZone });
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
      return {
        ...status,
        ...(dc === undefined ? {} : { dc }),
        nodes: nodeRows(state, dc),
        resources: resourceRows(state, { isComplete: true }),
        fencing: [],
      };
    },
    untilIdle: () => Promise.resolve(true),
    request: () => Promise.resolve({ ok: false, code: 'invalid', message: 'this command cannot be applied to a file' }),
  });
}

/** The context of a command that runs without a daemon: an empty cluster, which the command replaces with its file. */
export function offlineContext(
  place: Pick<CommandContext, 'self' | 'timeZone' | 'wall' | 'readFile' | 'agents' | 'aclUser' | 'plan'>,
): CommandContext {
  return {
    ...place,
    cib: emptyCib,
    isQuorate: false,
    isCurrent: true,
    clusterState: () =>
      readClusterState(policyInput(emptyCib, 'recorded'), { now: place.wall, timeZone: place.timeZone }),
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
    untilIdle: () => Promise.resolve(true),
    request: () => Promise.resolve({ ok: false, code: 'invalid', message: 'this command requires a running cluster' }),
  };
}

/** `CIB_user` applies a user's roles to a file, so that an administrator can try them out. */
function restrictedUser({ aclUser }: CommandContext, { configuration }: Cib): AclUser | undefined {
  const isPrivileged = aclUser === undefined || ['', 'root', 'hacluster'].includes(aclUser);
  return isPrivileged || !isAclEnabled(configuration) ? undefined : { user: aclUser, groups: [] };
}

/** Runs a command whose changes go into the file. The output has the new content if anything changed. */
export async function editCibFile(
  live: CommandContext,
  text: string,
  run: (context: CommandContext) => CommandOutput | Promise<CommandOutput>,
): Promise<CommandOutput> {
  const file = withCibFile(live, text);
  if (!file.ok) return failure(exitCodes.unreadable, file.error);
  const original = file.value.cib;
  const user = restrictedUser(live, original);
  const visible = (whole: Cib): Cib => (user === undefined ? whole : readableCib(whole, user));
  let [cib, shown] = [original, visible(original)];
  if (user !== undefined && diff(shown, emptyCib).edits.length === 0)
    return failure(exitCodes.denied, `${user.user} may not read any part of the CIB`);
  const given = user === undefined ? file : withCibFile(live, exportCib(shown));
  if (!given.ok) return failure(exitCodes.unreadable, given.error);
  let hasRequested = false;
  const saveFile = (edited: Cib, override: Override = 'force'): CommandOutput => {
    const applied = applyChange(cib, diff(shown, edited));
    // A replacement of the whole CIB also contains what the user may not read.
    const after = applied.ok ? applied.value : edited;
    const refusal = user && checkAccess(cib, user, { type: 'change', after });
    if (user !== undefined && refusal !== undefined) return failure(exitCodes.denied, refusalText(user, refusal));
    // A value that is only suspicious, such as an unknown node, may become valid by a later edit of the file.
    const { errors } = admitChange(cib, after, { now: live.wall, override, isFromTool: true });
    if (errors.length > 0) return failure(exitCodes.invalidConfiguration, ...errors.map(withAdvice));
    const isSame = after === cib && edited.header === cib.header && edited.version === cib.version;
    if (!isSame)
      cib = {
        ...after,
        header: edited.header,
        version: edited.version === cib.version ? after.version : edited.version,
      };
    shown = visible(cib);
    return success();
  };
  const output = await run({
    ...given.value,
    get cib() {
      return shown;
    },
    saveFile,
    request: (request) => {
      hasRequested = true;
      return given.value.request(request);
    },
  });
  if (hasRequested) return needsCluster;
  return cib === original ? output : { ...output, files: { ...output.files, cib: exportCib(cib) } };
}
