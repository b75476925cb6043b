/**
 * `systole-copies`: the route for the records of current copies, for agents that cannot send it JSON.
 *
 *     request JSON                              the request of the route; prints its response
 *     status RESOURCE                           prints NODE=STATUS for every node, and then a line with the unbound nodes
 *     set-status RESOURCE NODE EXPECTED STATUS  changes one node's status, unless it has a third one; prints the same
 *     confirm RESOURCE                          writes the record unchanged, which confirms all earlier changes; prints the same
 *
 * A status is one of the words of `ocf:systole:pgsql`, or `none`. These commands are for `ocf:systole:volume`:
 *
 *     sole-copy VOLUME                                       prints NODE ID STANDING WITNESS, and then the unbound nodes
 *     claim VOLUME NODE EXPECTED-ID NONCE STANDING WITNESS   records the node, unless the record has another ID or node; prints the same
 *     release VOLUME NODE EXPECTED-ID                        empties the record, under the same condition; prints the same
 *
 * A standing is `none`, `claimed`, `forced` (the copy may be promoted even if it is outdated) or `chosen` (the same, as `service promote` has
 * written it). A missing value is `-`.
 */
import { parseRequest } from '@systole/api';
import {
  afterClaim,
  claimIdOf,
  type Copies,
  type CopiesRequest,
  type CopyRecord,
  copyStates,
  dataStatuses,
  emptyCopyRecord,
  recordOfSoleCopy,
  replaceAttemptsMax,
  soleCopyIn,
  standingOf,
  volumeRecordKey,
  withCopyState,
} from '@systole/cib';
import { defined } from '@systole/kernel';
import {
  type CommandContext,
  type CommandOutput,
  exitCodes,
  failure,
  needsCluster,
  outputOf,
  success,
} from './call/command-context.ts';
import { defineProgram } from './call/program.ts';

type Route = NonNullable<CommandContext['copies']>;
type Outcome = Copies | CommandOutput;

function statusOf(record: CopyRecord, node: string): string {
  const standing = standingOf(record, node);
  return standing === undefined ? 'none' : dataStatuses[standing];
}

/** `edit` returns the new record or a refusal. It is repeated after a conflict. */
async function amend(
  route: Route,
  resource: string,
  edit: (record: CopyRecord) => CopyRecord | string,
): Promise<Outcome> {
  let answer = await route({ resource });
  for (let attempt = 0; answer.ok && attempt < replaceAttemptsMax; attempt++) {
    const expected = answer.value.record;
    const record = edit(expected);
    if (typeof record === 'string') return failure(exitCodes.old, record);
    answer = await route({ resource, replace: { expected, record } });
    if (answer.ok && answer.value.hasConflict !== true) return answer.value;
  }
  return answer.ok ? failure(exitCodes.old, `the record of ${resource} keeps changing`) : outputOf(answer);
}

async function perform(route: Route, [command, resource = '', ...rest]: readonly string[]): Promise<Outcome> {
  const [node = '', expected, wanted] = rest;
  const state = copyStates.find((one) => dataStatuses[one] === wanted);
  if (command === 'confirm') return await amend(route, resource, (record) => record);
  if (command === 'set-status' && state !== undefined)
    return await amend(route, resource, (record) => {
      const found = statusOf(record, node);
      return found === expected || found === wanted
        ? withCopyState(record, node, state)
        : `the status of ${node} has changed from ${expected} to ${found}`;
    });
  if (command !== 'status') return failure(exitCodes.usage, 'unknown command or status');
  const answer = await route({ resource });
  return answer.ok ? answer.value : outputOf(answer);
}

const volumeCommands =
  /^(?:sole-copy \S+|release \S+ \S+ \S+|claim \S+ \S+ \S+ [\da-f]+ (?:claimed|forced) (?:-|\d{1,15}))$/u;

async function performOnVolume(route: Route, operands: readonly string[], now: number): Promise<Outcome> {
  const [command, name = '', node = '', expected, claim = '', standing, witness] = operands;
  const resource = volumeRecordKey(name);
  if (command === 'sole-copy') {
    const answer = await route({ resource });
    return answer.ok ? answer.value : outputOf(answer);
  }
  return await amend(route, resource, (record) => {
    const before = soleCopyIn(record);
    const changed = `the record of the volume ${name} has changed`;
    if ((before === undefined ? '-' : claimIdOf(name, before)) !== expected) return changed;
    if (command === 'release') return before?.node === node ? emptyCopyRecord : changed;
    const details = defined({ witness: witness === '-' ? undefined : Number(witness) });
    const after = afterClaim(
      before,
      { node, claim, isForced: standing === 'forced', ...details },
      Math.floor(now / 1000),
    );
    return after === undefined ? changed : recordOfSoleCopy(after);
  });
}

function soleCopyLine(name: string, { record, unbound }: Copies): string {
  const sole = soleCopyIn(record);
  if (sole === undefined) return ['- - none -', ...unbound].join(' ');
  const standing = sole.isForced ? (sole.claim === 'forced' ? 'chosen' : 'forced') : 'claimed';
  return [sole.node, claimIdOf(name, sole), standing, sole.witness ?? '-', ...unbound].join(' ');
}

async function forward(route: Route, text: string): Promise<CommandOutput> {
  const request = parseRequest<CopiesRequest>('copies', new TextEncoder().encode(text));
  if (!request.ok) return failure(exitCodes.usage, request.error);
  const answer = await route(request.value);
  return answer.ok ? success(JSON.stringify(answer.value)) : outputOf(answer);
}

export const systoleCopies = defineProgram({
  options: {},
  isPacemaker: false,
  async run({ args }, context) {
    const operands = args.operands();
    const { copies: route } = context;
    if (route === undefined) return needsCluster;
    if (operands[0] === 'request') return await forward(route, operands[1] ?? '');
    if (volumeCommands.test(operands.join(' '))) {
      const result = await performOnVolume(route, operands, context.wall);
      return 'code' in result ? result : success(soleCopyLine(operands[1] ?? '', result));
    }
    const outcome = await perform(route, operands);
    if ('code' in outcome) return outcome;
    const statuses = context.cib.configuration.nodes.map(({ name }) => `${name}=${statusOf(outcome.record, name)}`);
    return success(statuses.join(' '), `unbound ${outcome.unbound.join(' ')}`);
  },
});
