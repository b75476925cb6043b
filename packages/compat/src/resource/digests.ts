/**
 * `crm_resource --digests`: the hashes by which the cluster detects a change of a resource's parameters. `pcs stonith
 * update-scsi-devices` uses them to change a device without restarting it.
 */
import { digestOf, resourceIdOf } from '@systole/cib';
import { nodeState } from '@systole/crm';
import { operationTimeoutMs, parametersOn } from '@systole/pe';
import { type CommandOutput, exitCodes, failure, success } from '../call/command-context.ts';
import { element } from '../call/result-xml.ts';
import { assignmentsIn, type CallAbout } from './call.ts';

const effectiveOperations = ['monitor', 'start', 'promote', 'migrate_from'];

/** `NAME=VALUE` operands override the configured parameters. */
export function showDigests({ args, context, state, resource, node }: CallAbout): CommandOutput {
  if (node === undefined) return failure(exitCodes.usage, 'specify the node with --node');
  const overrides = assignmentsIn(args.operands());
  if ('code' in overrides) return overrides;
  if (resource.kind !== 'primitive')
    return failure(exitCodes.unsupported, `${resource.id} is a ${resource.kind}; only a primitive has digests`);

  const history = nodeState(context.cib, node.name)?.history.find(({ id }) => resourceIdOf(id) === resource.configId);
  const records = (history?.operations ?? []).toSorted((a, b) => a.callId - b.callId);
  const record =
    records.findLast(({ operation, intervalMs }) => intervalMs === 0 && effectiveOperations.includes(operation)) ??
    records.at(-1);
  const task = record?.operation ?? 'start';
  const intervalMs = Number(overrides.get('CRM_meta_interval') ?? record?.intervalMs ?? 0);
  const parameters = [...new Map([...parametersOn(state, resource, node), ...overrides])].filter(
    ([name]) => !name.startsWith('CRM_meta_'),
  );
  // The timeout of a recurring operation counts as one of its parameters.
  const timeout = overrides.get('CRM_meta_timeout') ?? String(operationTimeoutMs(state, resource, task, intervalMs));
  const secret = (record?.secureParameters ?? 'passwd password user').split(' ');
  const restarting = record?.forceRestart?.split(' ');
  const digests = [
    {
      type: 'all',
      label: 'all',
      pairs: intervalMs > 0 ? [...parameters, ['CRM_meta_timeout', timeout] as const] : parameters,
    },
    { type: 'nonprivate', label: 'non-private', pairs: parameters.filter(([name]) => !secret.includes(name)) },
    ...(record?.restartDigest === undefined
      ? []
      : [
          {
            type: 'nonreloadable',
            label: 'non-reloadable',
            pairs: parameters.filter(([name]) => restarting?.includes(name) !== false),
          },
        ]),
  ].map(({ pairs, ...rest }) => ({
    ...rest,
    values: Object.fromEntries(pairs),
    hash: digestOf(Object.fromEntries(pairs)),
  }));
  const children = digests.map(({ type, hash, values }) =>
    element('digest', { type, hash }, [element('parameters', values)]),
  );
  return {
    ...success(...digests.map(({ hash, label }) => `${hash} (${label} parameters)`)),
    xml: [element('digests', { resource: resource.id, node: node.name, task, interval: `${intervalMs}ms` }, children)],
  };
}
