/**
 * Serves the Pacemaker-compatible programs (`@systole/compat`), for this node and for the remote nodes that it holds.
 */
import { requestLimits, routes, statusOfCode, type StatusReport } from '@systole/api';
import { type Cib, nodesOutside, policyInput, earlierConfigurations } from '@systole/cib';
import { withAdmissionWarnings } from '@systole/compat/admission';
import { configurationAsStarted, withDefinition } from '@systole/compat/as-started';
import type { CommandContext } from '@systole/compat/call/command-context';
import { cibForOutside } from '@systole/compat/reads-from-outside';
import { encodeOutput, readCall, runAgentCommand } from '@systole/compat/run';
import { refusalFromOutside } from '@systole/compat/writes-from-outside';
import type { Answer } from '@systole/crm';
import type { NodeRequest } from '@systole/node';
import { type ClusterState, readClusterState, resourceRows } from '@systole/pe';
import { membershipOf } from '@systole/status/membership';
import { withKnownAddresses } from '../../host/names/known-addresses.ts';
import { awaitRunsBefore } from '../request/awaited-runs.ts';
import type { Backend } from '../request/backend.ts';
import { type Body, readBody, refusalOfTrial } from '../request/body.ts';
import { CallerAccess } from '../request/caller-access.ts';
import type { SomeHandlers } from '../request/dispatch.ts';
import { invalid, refuse } from '../request/respond.ts';
import { untilIdle } from '../request/until-idle.ts';
import { accessCopies } from './copies.ts';
import { CallCounter } from '../request/value-counters.ts';

interface Asking {
  readonly access: Pick<CallerAccess, 'cib' | 'status' | 'isBound' | 'request'>;
  /** The node on which the caller runs. */
  readonly self: string;
  readonly host?: string;
  readonly refusesFiles: boolean;
  /** The CIB used for simulations, if the caller sees a filtered one. */
  readonly planningCib?: () => Cib;
  /** Filters a CIB that contains an earlier resource definition down to what the caller may read. */
  readonly visible?: (cib: Cib) => Cib;
  readonly signal: AbortSignal;
}

const usageError = (message: string): string => `e ${message}\nx 64\n`;

export const agentHandlers = (backend: Backend) =>
  ({
    runTool: async ({ access, context }) => {
      const body = await readBody(context, requestLimits[routes.runTool.limit], new CallCounter());
      if (!body.ok) return context.text(usageError(body.message), statusOfCode[body.code]);
      const answer = await answered(backend, body.value, {
        access,
        self: backend.node.self,
        refusesFiles: !access.caller.isPrivileged,
        signal: context.req.raw.signal,
      });
      return answer.ok ? context.text(answer.value) : refuse(context, invalid(answer.error));
    },
  }) satisfies SomeHandlers;

async function answered(
  backend: Backend,
  body: Body,
  { access, signal, planningCib = () => access.cib(), visible = (cib) => cib, ...place }: Asking,
): Promise<{ readonly ok: true; readonly value: string } | { readonly ok: false; readonly error: string }> {
  const { node, wall, timeZone } = backend;
  const refusal = await refusalOfTrial(backend, 'tool', body);
  if (refusal !== undefined) return { ok: true, value: usageError(refusal.message) };
  const call = readCall(body.bytes);
  if (!call.ok) return call;
  const isQuorate = node.controller.state.quorum === 'held';
  const { instance } = call.value;
  // A restricted user's roles apply only to the current configuration. Agents run as root.
  const old = access.isBound
    ? undefined
    : configurationAsStarted(node.cib.configuration, instance, {
        started: node.startedConfigurations.of(place.self, instance),
        earlier: () => earlierConfigurations(node.controller.replica.state),
      });
  const cib = (): Cib => (old === undefined ? access.cib() : visible(withDefinition(node.cib, instance, old)));
  // A command may wait for minutes, so the time is read again like the CIB.
  const clusterState = (): ClusterState => readClusterState(policyInput(cib(), isQuorate), { now: wall(), timeZone });
  const status = (): StatusReport => {
    const report = access.status();
    return old === undefined ? report : { ...report, resources: resourceRows(clusterState(), { isComplete: true }) };
  };
  const contextWith = (request: CommandContext['request']): CommandContext => ({
    ...place,
    isAgent: instance !== '',
    get cib() {
      return cib();
    },
    isQuorate,
    dc: node.controller.state.dc,
    timeZone,
    isCurrent: /^(?:dc\.|following)/.test(node.controller.state.state),
    pendingAttributes: (name) => node.controller.pendingAttributes(name),
    status,
    clusterState,
    lastChange: () => (access.isBound ? undefined : node.controller.replica.state.records.at(-1)),
    get wall() {
      return wall();
    },
    membership: () => withKnownAddresses(membershipOf(backend)),
    untilIdle: (timeoutMs, resource) => untilIdle(backend, timeoutMs, signal, resource),
    planningCib,
    plan: (job) => backend.answers.askTool(job),
    ...(!access.isBound && { copies: (asked) => accessCopies(backend, request, asked) }),
    request,
  });
  const toolCall = { program: call.value.program, readsAll: !access.isBound, signal };
  const output = await withAdmissionWarnings(
    async (request) =>
      (instance === '' ? await awaitRunsBefore(backend, request, toolCall) : undefined) ??
      (await access.request(request)),
    (request) => runAgentCommand(call.value, contextWith(request)),
  );
  return { ok: true, value: encodeOutput(output) };
}

/** Answers a call from a remote node. `body` is the raw request, with one character per byte. */
export async function answerRemote(backend: Backend, node: string, body: unknown): Promise<string> {
  const access = new CallerAccess(backend, { user: `root on ${node}`, groups: [], isPrivileged: true });
  const clusterState = (): ClusterState =>
    readClusterState(policyInput(access.cib(), 'recorded'), { now: backend.wall(), timeZone: backend.timeZone });
  const request = async (asked: NodeRequest): Promise<Answer> => {
    const wanted = asked.type === 'cleanUp' ? { node, ...asked } : asked;
    const refused = refusalFromOutside(wanted, { node, cib: access.cib(), clusterState });
    if (refused === undefined) return access.request(wanted);
    const message = `the remote node ${node} ${refused}: run the command on a member`;
    access.recordRefusal(message);
    return { ok: false, code: 'permission', message };
  };
  const visible = (cib: Cib): Cib => cibForOutside(cib, node);
  let shown: { readonly source: Cib; readonly cib: Cib } | undefined;
  const cib = (): Cib => {
    const source = access.cib();
    if (shown?.source !== source) shown = { source, cib: visible(source) };
    return shown.cib;
  };
  const limited: Asking['access'] = { cib, status: () => access.status(), isBound: false, request };
  const signal = AbortSignal.timeout(60_000);
  const isGuest = nodesOutside(access.cib().configuration).some(({ kind, name }) => name === node && kind !== 'remote');
  const asking = {
    access: limited,
    self: node,
    signal,
    refusesFiles: true,
    visible,
    planningCib: () => access.cib(),
    ...(isGuest ? { host: backend.node.self } : {}),
  };
  const [bytes, counter] = [Buffer.from(String(body), 'latin1'), new CallCounter()];
  counter.add(bytes);
  const answer = await answered(backend, { bytes, values: counter.values }, asking);
  return answer.ok ? answer.value : usageError(answer.error);
}
