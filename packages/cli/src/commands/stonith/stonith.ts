/** `systole stonith`: lists and tests fence devices, and shows fencing levels and history. */
import type { WeakPoint } from '@systole/api';
import { fenceDevicesIn } from '@systole/cib';
import { confirmedManually, isOnlyByWatchdog, sh, SystoleError } from '@systole/kernel';
import { fromConfiguration } from '@systole/language/model/items';
import { printItems } from '@systole/language/print/print';
import { table } from '../../render/table.ts';
import { formatSpan, formatTime } from '@systole/diagnostics/text/time';
import type { Context } from '../../shell/context.ts';
import { exitStatus, UsageError } from '../../shell/failure.ts';

export async function showFencing(context: Context): Promise<void> {
  const { history: rows } = await context.client.getFencingHistory();
  context.answer(
    rows,
    rows.length === 0
      ? 'the fencing history is empty'
      : table(
          rows.map((row) => [
            formatTime(row.startedAt),
            row.state === 'ok' && isOnlyByWatchdog(row.devices) ? 'declared down' : row.action,
            row.target,
            row.outcome === 'refused' ? 'skipped' : row.state, // cancelled, or a duplicate of another request
            row.devices.includes(confirmedManually) ? 'manual confirmation' : row.devices.join(', '),
            row.endedAt === undefined ? '' : formatSpan(row.endedAt - row.startedAt),
            [row.cause, row.reason, ...(row.setbacks ?? []).map((setback) => `failed attempt: ${setback}`)]
              .filter((part) => part !== undefined && part !== '')
              .join('; '),
          ]),
        ),
  );
}

export async function cleanFencing(context: Context, args: readonly string[]): Promise<void> {
  await context.client.clearFencingHistory({ target: args[0] });
}

export async function fencingDevices(context: Context, args: readonly string[]): Promise<void> {
  const [target = ''] = args;
  const { devices, hasWatchdog } = await fencingOf(context, target);
  if (devices.length === 0 && !hasWatchdog)
    throw new SystoleError(
      'notFound',
      `no device can fence ${target}: if it fails, it stays unclean and its resources are not recovered`,
    );
  context.answer(devices, devices.length === 0 ? 'watchdog' : devices.join('\n'));
}

export async function testDevice(context: Context, args: readonly string[]): Promise<number> {
  const [device = '', action = 'monitor', target] = args;
  if (action !== 'monitor' && action !== 'list' && action !== 'status')
    throw new UsageError(`expected monitor, list or status, found "${action}"`);
  const answer = await context.client.queryDevice({ device, action, ...(target === undefined ? {} : { target }) });
  const targets = answer.targets === undefined ? '' : `\ncan fence: ${answer.targets.join(', ')}`;
  const why = answer.reason === '' ? '' : `: ${answer.reason}`;
  context.answer(answer, `${device} ${answer.isOk ? 'works' : 'FAILED'}${why}${targets}`);
  return answer.isOk ? 0 : 1;
}

export async function trustDevice(context: Context, args: readonly string[]): Promise<void> {
  const [device = '', target = ''] = args;
  const { wasDistrusted } = await context.client.trustDevice({ device, target });
  if (!wasDistrusted) throw new SystoleError('notFound', `${device} is not distrusted for ${target}`);
  context.answer(
    { device, node: target },
    `${device} is used for ${target} again; test it with: ${sh`systole stonith prove ${target}`}`,
  );
}

interface NodeFencing {
  readonly node: string;
  readonly devices: readonly string[];
  readonly hasWatchdog: boolean;
  readonly problem: WeakPoint | undefined;
}

/** The local daemon asks the devices that it may use, and knows the others from the configuration. */
async function fencingOf(context: Context, node: string): Promise<NodeFencing> {
  const { devices, otherDevices, hasWatchdog, problem } = await context.client.listDevices({ target: node });
  return { node, devices: [...devices, ...otherDevices], hasWatchdog, problem };
}

/** A guest node is left out, because it is fenced by restarting its virtual machine or container. */
async function fencingOfAll(context: Context): Promise<readonly NodeFencing[]> {
  const { nodes } = await context.client.status();
  return await Promise.all(nodes.filter(({ kind }) => kind !== 'guest').map(({ name }) => fencingOf(context, name)));
}

/** Lists all fence devices with their agent, the nodes they run on and the nodes they can fence. */
export async function listDevices(context: Context): Promise<void> {
  const [{ configuration }, report, byNode] = await Promise.all([
    context.client.cib(),
    context.client.status(),
    fencingOfAll(context),
  ]);
  const devices = fenceDevicesIn(configuration.resources).map(({ id, agent }) => ({
    device: id,
    agent: agent === undefined ? '' : `${agent.class}:${agent.type}`,
    nodes: [...new Set(report.resources.filter((row) => row.id === id).flatMap((row) => row.nodes))],
    fences: byNode.filter((row) => row.devices.includes(id)).map(({ node }) => node),
  }));
  const guarded = byNode.filter(({ hasWatchdog }) => hasWatchdog).map(({ node }) => node);
  if (devices.length === 0 && guarded.length > 0)
    return context.answer(devices, `no fence devices are configured; fenced by watchdog: ${guarded.join(', ')}`);
  context.answer(devices, () =>
    devices.length === 0
      ? 'no fence devices are configured, so only stateless services are recovered after a node failure\nList the agents with: systole ra list stonith\nThen add a device with: systole configure primitive ID stonith:AGENT params …'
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

type DeviceAnswer = Awaited<ReturnType<Context['client']['queryDevice']>>;

/** A device that reports an online node as off controls another machine, and would confirm a fencing that did not happen. */
async function warnOfWrongMachines(context: Context, device: string, targets: readonly string[]): Promise<void> {
  for (const target of targets) {
    const { isOk, isOn } = await context.client.queryDevice({ device, action: 'status', target });
    if (!isOk) {
      // Not every agent has a status action. A monitor marks the device as working again.
      await context.client.queryDevice({ device, action: 'monitor' });
      return;
    }
    if (isOn === false)
      context.remark(
        `warning: ${device} reports ${target} as off, but it is online; check that ${device} controls the right machine`,
      );
  }
}

/**
 * Runs the monitor action of every device, and checks that every node has a device or a watchdog. @returns 1 if either check fails.
 */
export async function verifyDevices(context: Context): Promise<number> {
  const [{ configuration }, { nodes }, byNode] = await Promise.all([
    context.client.cib(),
    context.client.status(),
    fencingOfAll(context),
  ]);
  const online = byNode.filter(({ node }) => nodes.some(({ name, state }) => name === node && state === 'online'));
  const devices = fenceDevicesIn(configuration.resources).map(({ id }) => id);
  const answers: DeviceAnswer[] = [];
  for (const device of devices) {
    context.terminal.progress(`checking ${device}`);
    const answer = await context.client.queryDevice({ device, action: 'monitor' });
    answers.push(answer);
    const targets = online.filter((row) => row.devices.includes(device)).map(({ node }) => node);
    if (answer.isOk) await warnOfWrongMachines(context, device, targets);
  }
  context.terminal.progress();
  const open = byNode.filter((row) => (row.devices.length === 0 && !row.hasWatchdog) || row.problem !== undefined);
  const withWatchdog = byNode.filter(({ hasWatchdog }) => hasWatchdog).map(({ node }) => node);
  context.answer({ devices: answers, withoutDevice: open.map(({ node }) => node), withWatchdog }, () =>
    [
      ...answers.map(
        ({ device, isOk, reason }) => `${device} ${isOk ? 'works' : 'FAILED'}${reason === '' ? '' : `: ${reason}`}`,
      ),
      ...(withWatchdog.length === 0 ? [] : [`watchdog fencing covers ${withWatchdog.join(', ')}`]),
      ...open.flatMap(({ node, problem }) => [
        `error: no device can fence ${node}: its resources would not be recovered`,
        ...(problem === undefined ? [] : [`  ${problem.text}`, `  → ${problem.fix}`]),
      ]),
      ...(open.length === 0 && answers.every(({ isOk }) => isOk) ? ['every node can be fenced'] : []),
    ].join('\n'),
  );
  return open.length > 0 || answers.some(({ isOk }) => !isOk) ? exitStatus.failed : exitStatus.done;
}
