/** The programs of Pacemaker that agents call (`agent-commands/`), here and on the remote nodes that this member holds. */
import { routes } from '@systole/api';
import { nodesOutside, withClusterFacts, withQuorum } from '@systole/cib';
import type { Answer } from '@systole/crm';
import { readClusterState, schedule, summarize } from '@systole/pe';
import { withAdmission } from '../../agent-commands/admission.ts';
import type { CommandContext } from '../../agent-commands/call/command-context.ts';
import { encodeOutput, readCall, runAgentCommand } from '../../agent-commands/run.ts';
import { mayWriteFromOutside } from '../../agent-commands/writes-from-outside.ts';
import type { NodeRequest } from '../../node/index.ts';
import { membershipOf } from '../../status/membership.ts';
import type { Backend } from '../request/backend.ts';
import { CallerAccess } from '../request/caller-access.ts';
import { type App, invalid, refuse } from '../request/respond.ts';
import { untilIdle } from '../request/until-idle.ts';

interface Asking {
  readonly access: Pick<CallerAccess, 'cib' | 'status' | 'isBound' | 'request'>;
  /** The node whose agent asks. */
  readonly self: string;
  readonly host?: string;
  readonly signal: AbortSignal;
}

export function agentRoutes(app: App, backend: Backend): void {
  app.post(routes.agentCommand, async (context) => {
    const body = new Uint8Array(await context.req.arrayBuffer());
    const { access } = context.var;
    const answer = await answered(backend, body, { access, self: backend.node.self, signal: context.req.raw.signal });
    return answer.ok ? context.text(answer.value) : refuse(context, invalid(answer.error));
  });
}

async function answered(
  backend: Backend,
  body: Uint8Array,
  { access, signal, ...place }: Asking,
): Promise<{ readonly ok: true; readonly value: string } | { readonly ok: false; readonly error: string }> {
  const { node, wall, timeZone } = backend;
  const call = readCall(body);
  if (!call.ok) return call;
  const isQuorate = node.controller.state.quorum === 'held';
  const options = { now: wall(), timeZone };
  const contextWith = (request: CommandContext['request']): CommandContext => ({
    ...place,
    get cib() {
      return access.cib();
    },
    isQuorate,
    timeZone,
    isCurrent: /^(?:dc\.|following)/.test(node.controller.state.state),
    status: () => access.status(),
    clusterState: () => readClusterState(withClusterFacts(withQuorum(access.cib(), isQuorate)), options.now, options),
    lastChange: () => (access.isBound ? undefined : node.controller.replica.state.records.at(-1)),
    wall: options.now,
    membership: () => membershipOf(backend),
    untilIdle: (timeoutMs) => untilIdle(backend, timeoutMs, signal),
    changes: () => summarize(schedule(withClusterFacts(withQuorum(access.cib(), isQuorate)), options)),
    request,
  });
  const output = await withAdmission(
    call.value,
    (request) => access.request(request),
    (request) => runAgentCommand(call.value, contextWith(request)),
  );
  return { ok: true, value: encodeOutput(output) };
}

/** The answer to an agent on a remote node; `body`: as its helper program sent it, a character a byte. */
export async function answerRemote(backend: Backend, node: string, body: unknown): Promise<string> {
  const access = new CallerAccess(backend, { user: `root on ${node}`, groups: [], isPrivileged: true });
  const request = async (wanted: NodeRequest): Promise<Answer> =>
    mayWriteFromOutside(wanted, access.cib())
      ? access.request(wanted)
      : {
          ok: false,
          code: 'permission',
          message: `from the remote node ${node} only attributes can be changed: do it on a member`,
        };
  const limited: Asking['access'] = { cib: () => access.cib(), status: () => access.status(), isBound: false, request };
  const signal = AbortSignal.timeout(60_000);
  const isGuest = nodesOutside(access.cib().configuration).some(({ kind, name }) => name === node && kind !== 'remote');
  const asking = { access: limited, self: node, signal, ...(isGuest ? { host: backend.node.self } : {}) };
  const answer = await answered(backend, Buffer.from(String(body), 'latin1'), asking);
  return answer.ok ? answer.value : `e ${answer.error}\nx 64\n`;
}
