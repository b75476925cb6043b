/** `systole stonith`: lists and tests fence devices, and shows fencing levels and history. */
import { SystoleError } from '@systole/kernel';
import { isDevice } from '@systole/diagnostics/lint/finding';
import { fromConfiguration } from '@systole/language/items';
import { printItems } from '@systole/language/print';
import { table } from '../../render/table.ts';
import { formatSpan, formatTime } from '@systole/diagnostics/text/time';
import type { Context } from '../../shell/context.ts';
import { exitStatus, UsageError } from '../../shell/failure.ts';

export async function showFencing(context: Context): Promise<void> {
  const rows = await context.client.fencingHistory();
  context.answer(
    rows,
    rows.length === 0
      ? 'the fencing history is empty'
      : table(
          rows.map((row) => [
            formatTime(row.startedAt),
            row.action,
            row.target,
            row.outcome === 'refused' ? 'skipped' : row.state, // cancelled, or a duplicate of another request
            row.devices.join(', '),
            row.endedAt === undefined ? '' : formatSpan(row.endedAt - row.startedAt),
            [row.cause, row.reason, ...(row.setbacks ?? []).map((setback) => `failed attempt: ${setback}`)]
              .filter((part) => part !== undefined && part !== '')
              .join('; '),
          ]),
        ),
  );
}

export async function cleanFencing(context: Context, args: readonly string[]): Promise<void> {
  await context.client.cleanFencingHistory(args[0]);
}

export async function fencingDevices(context: Context, args: readonly string[]): Promise<void> {
  const [target = ''] = args;
  const { devices } = await context.client.devices(target);
  if (devices.length === 0)
    throw new SystoleError(
      'notFound',
      `no device can fence ${target}: if it fails, it stays unclean and its resources are not recovered`,
    );
  context.answer(devices, devices.join('\n'));
}

export async function testDevice(context: Context, args: readonly string[]): Promise<number> {
  const [device = '', action = 'monitor', target] = args;
  if (action !== 'monitor' && action !== 'list' && action !== 'status')
    throw new UsageError(`expected monitor, list or status, found "${action}"`);
  const answer = await context.client.device({ device, action, ...(target === undefined ? {} : { target }) });
  const targets = answer.targets === undefined ? '' : `\ncan fence: ${answer.targets.join(', ')}`;
  const why = answer.reason === '' ? '' : `: ${answer.reason}`;
  context.answer(answer, `${device} ${answer.isOk ? 'works' : 'FAILED'}${why}${targets}`);
  return answer.isOk ? 0 : 1;
}

/** Maps each node to the devices that can fence it, according to the local daemon. */
async function devicesByNode(context: Context): Promise<ReadonlyMap<string, readonly string[]>> {
  const { nodes } = await context.client.status();
  const rows = await Promise.all(
    nodes.map(async ({ name }) => [name, (await context.client.devices(name)).devices] as const),
  );
  return new Map(rows);
}

/** Lists all fence devices with their agent, the nodes they run on and the nodes they can fence. */
export async function listDevices(context: Context): Promise<void> {
  const [{ configuration }, report, byNode] = await Promise.all([
    context.client.cib(),
    context.client.status(),
    devicesByNode(context),
  ]);
  const items = fromConfiguration(configuration);
  const devices = items
    .flatMap((item) => (item.kind === 'primitive' && isDevice(item.value, items) ? [item.value] : []))
    .map(({ id, agent }) => ({
      device: id,
      agent: agent === undefined ? '' : `${agent.class}:${agent.type}`,
      nodes: [...new Set(report.resources.filter((row) => row.id === id).flatMap((row) => row.nodes))],
      fences: [...byNode].filter(([, list]) => list.includes(id)).map(([node]) => node),
    }));
  context.answer(devices, () =>
    devices.length === 0
      ? 'no fence devices are configured, so the cluster cannot recover from a node failure\nList the agents with: systole ra list stonith\nThen add a device with: systole configure primitive ID stonith:AGENT params …'
      : table(
          devices.map(({ device, agent, nodes, fences }) => [
            device,
            agent,
            nodes.length === 0 ? 'not started' : `started on ${nodes.join(', ')}`,
            fences.length === 0 ? 'CANNOT fence any node' : `fences ${fences.join(', ')}`,
          ]),
        ),
  );
}

/** Shows the fencing topology. Without levels, all capable devices are tried in turn. */
export async function showLevels(context: Context): Promise<void> {
  const { configuration } = await context.client.cib();
  const items = fromConfiguration(configuration);
  const levels = items.filter((item) => item.kind === 'fencing');
  context.answer(
    configuration.fencingLevels,
    levels.length === 0
      ? 'no fencing levels are configured: all devices that can fence a node are tried in turn'
      : printItems(levels, items),
  );
}

type DeviceAnswer = Awaited<ReturnType<Context['client']['device']>>;

/**
 * Runs the monitor action of every device, and checks that every node has a device. @returns 1 if either check fails.
 */
export async function verifyDevices(context: Context): Promise<number> {
  const [{ configuration }, byNode] = await Promise.all([context.client.cib(), devicesByNode(context)]);
  const items = fromConfiguration(configuration);
  const devices = items.flatMap((item) =>
    item.kind === 'primitive' && isDevice(item.value, items) ? [item.value.id] : [],
  );
  const answers: (DeviceAnswer & { readonly device: string })[] = [];
  for (const device of devices) {
    context.terminal.progress(`checking ${device}`);
    answers.push({ device, ...(await context.client.device({ device, action: 'monitor' })) });
  }
  context.terminal.progress();
  const open = [...byNode].filter(([, list]) => list.length === 0).map(([node]) => node);
  context.answer({ devices: answers, withoutDevice: open }, () =>
    [
      ...answers.map(
        ({ device, isOk, reason }) => `${device} ${isOk ? 'works' : 'FAILED'}${reason === '' ? '' : `: ${reason}`}`,
      ),
      ...open.map((node) => `error: no device can fence ${node}: its resources would not be recovered`),
      ...(open.length === 0 ? ['every node can be fenced'] : []),
    ].join('\n'),
  );
  return open.length > 0 || answers.some(({ isOk }) => !isOk) ? exitStatus.failed : exitStatus.done;
}
