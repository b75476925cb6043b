/**
 * `crm_resource --digests`: the parameters with which a resource would be started on a node, and their digests, by which a change
 * is noticed. `pcs stonith update-scsi-devices` changes a device with them and restarts nothing.
 */
import { digestOf } from '@systole/cib';
import { nodeState } from '@systole/crm';
import { parametersOn } from '@systole/pe';
import { withoutInstance } from './attributes.ts';
import {
  type AgentCall,
  type CommandContext,
  type CommandOutput,
  exitCodes,
  failure,
  resultXml,
  success,
} from './call/command-context.ts';

/** `changes`: NAME=VALUE, in place of what is configured. */
export function digests(
  call: AgentCall,
  context: CommandContext,
  asked: string,
  nodeName: string | undefined,
  changes: readonly string[],
  isXml: boolean,
): CommandOutput {
  if (nodeName === undefined) return failure(exitCodes.usage, 'crm_resource: on which node? use --node');
  const wrong = changes.find((text) => !/^[^=]+=/u.test(text));
  if (wrong !== undefined) return failure(exitCodes.usage, `crm_resource: ${wrong} is no NAME=VALUE`);
  const state = context.clusterState();
  const resource = withoutInstance(asked);
  const instance = state.instancesByConfigId.get(resource)?.[0];
  if (instance?.kind !== 'primitive') return failure(exitCodes.noSuch, `there is no primitive ${asked}`);
  const node = state.nodes.find(({ name }) => name === nodeName);
  if (node === undefined) return failure(exitCodes.noSuch, `there is no node ${nodeName}`);

  const changed = changes.map((text): [string, string] => {
    const at = text.indexOf('=');
    return [text.slice(0, at), text.slice(at + 1)];
  });
  const all = new Map([...parametersOn(state, instance, node), ...changed]);
  const history = nodeState(context.cib, nodeName)?.history.find(({ id }) => withoutInstance(id) === resource);
  const start = history?.operations.find(({ operation }) => operation === 'start');
  const listed = (text: string | undefined): ReadonlySet<string> => new Set((text ?? '').split(' '));
  const secret = listed(start === undefined ? 'passwd password user' : start.secureParameters);
  const restarting = start?.forceRestart === undefined ? undefined : listed(start.forceRestart);
  const kinds = [
    ['all', 'all parameters', (): boolean => true],
    ['nonprivate', 'non-private parameters', (name: string): boolean => !secret.has(name)],
    ['nonreloadable', 'non-reloadable parameters', (name: string): boolean => restarting?.has(name) !== false],
  ] as const;
  const found = kinds.map(([type, words, counts]) => {
    const parameters = Object.fromEntries([...all].filter(([name]) => counts(name)));
    return { type, words, parameters, hash: digestOf(parameters) };
  });
  if (!isXml) return success(...found.map(({ hash, words }) => `${hash} (${words})`));
  return resultXml(call, {
    name: 'digests',
    attributes: { resource: asked, node: nodeName, task: 'start', interval: '0ms' },
    children: found.map(({ type, hash, parameters }) => ({
      name: 'digest',
      attributes: { type, hash },
      children: [{ name: 'parameters', attributes: parameters }],
    })),
  });
}
