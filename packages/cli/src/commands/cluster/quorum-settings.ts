/** `systole quorum set`, `votes` and `device`: changes the quorum settings of a running cluster. */
import { resolve } from 'node:path';
import type { QuorumSettingsChange } from '@systole/api';
import { clusterOption } from '@systole/cib';
import { SystoleError } from '@systole/kernel';
import { readCommandOptions } from '../../shell/command-options.ts';
import type { Context } from '../../shell/context.ts';
import { UsageError } from '../../shell/failure.ts';
import { changeOnAllNodes, clusterSettings, remainingSteps, untilVotesSettle } from './cluster-settings.ts';

const votesMax = 255;

export const fencingDelayStep =
  'In a split brain, both nodes try to fence each other. Check that a fencing delay decides the race: systole verify';

export const isFencingEnabled = async (context: Context): Promise<boolean> =>
  clusterOption((await context.client.cib()).configuration, 'fencing-enabled');

export async function set(context: Context, [name = '', value = '']: readonly string[]): Promise<void> {
  const settings = settingOf(name, value);
  const enablesTwoNode = settings.two_node === 'auto';
  if (enablesTwoNode && !context.options.isDryRun && !(await isFencingEnabled(context))) {
    const question =
      'Fencing is disabled. In two-node mode, a split brain would then run every resource on both nodes. Enable it anyway?';
    if (!(await context.confirm(question))) return;
  }
  const written = enablesTwoNode ? 'auto' : value;
  await change(context, settings, {
    action: `set quorum.${name} to ${written}`,
    result: `quorum.${name} is now ${written} on all nodes`,
    steps: enablesTwoNode ? [fencingDelayStep] : [],
  });
}

function settingOf(name: string, value: string): QuorumSettingsChange {
  const isOn = ['on', 'true', 'yes'].includes(value);
  const isOff = ['off', 'false', 'no'].includes(value);
  const invalid = (expected: string): UsageError =>
    new UsageError(`invalid value "${value}" for ${name}; expected ${expected}`);
  switch (name) {
    case 'two_node':
      if (isOn || isOff || value === 'auto') return { two_node: isOff ? null : 'auto' };
      throw invalid('auto or off');
    case 'wait_for_all':
      if (isOn || isOff || value === 'default') return { wait_for_all: value === 'default' ? null : isOn };
      throw invalid('on, off or default');
    case 'auto_tie_breaker':
      if (isOn || value === '') throw invalid('lowest, highest, a list of nodes, or off');
      if (isOff) return { auto_tie_breaker: null };
      return { auto_tie_breaker: value === 'lowest' || value === 'highest' ? value : value.split(',') };
    default:
      throw new UsageError(`unknown setting "${name}"; expected two_node, wait_for_all or auto_tie_breaker`);
  }
}

export async function setVotes(context: Context, args: readonly string[]): Promise<void> {
  const votes = Object.fromEntries(
    args.map((arg) => {
      const [, node = '', count = ''] = /^(.+)=(\d+)$/.exec(arg) ?? [];
      if (node === '' || Number(count) > votesMax)
        throw new UsageError(`expected NODE=VOTES with 0 to ${votesMax} votes, found "${arg}"`);
      return [node, Number(count)];
    }),
  );
  const listed = args.join(' ');
  await change(
    context,
    { votes },
    { action: `set the votes to ${listed}`, result: `votes set on all nodes: ${listed}` },
  );
}

export async function addDevice(context: Context, args: readonly string[]): Promise<void> {
  const options = { 'token-file': { type: 'string' } } as const;
  const { values, positionals } = readCommandOptions(args, { options, allowPositionals: true });
  const [kind = '', ...places] = positionals;
  const device = deviceOf(kind, places, values['token-file']);
  const name = `${deviceNames[kind] ?? kind} ${places.join(', ')}`;
  const steps =
    kind === 'disk'
      ? [
          'Unless you have done so, initialize the disk on one node: systoled --config /etc/systole/systole.yaml --make-witness',
        ]
      : [];
  await change(context, { device }, { action: `add the ${name}`, result: `added the ${name}`, steps });
}

const deviceNames: Readonly<Record<string, string>> = {
  arbiter: 'arbiter',
  disk: 'witness disk',
  http: 'HTTP witness',
};

function deviceOf(
  kind: string,
  places: readonly string[],
  tokenFile: string | undefined,
): NonNullable<QuorumSettingsChange['device']> {
  const [place] = places;
  if (tokenFile !== undefined && kind !== 'http') throw new UsageError('--token-file applies only to an HTTP witness');
  if (kind === 'arbiter' && place !== undefined) return { arbiter: places };
  if (kind === 'disk' && place !== undefined && places.length === 1) return { disk: resolve(place) };
  if (kind === 'http' && place !== undefined && places.length === 1)
    return { http: place, ...(tokenFile === undefined ? {} : { http_token: resolve(tokenFile) }) };
  throw new UsageError('expected "arbiter HOST[:PORT] …", "disk PATH" or "http URL"');
}

export async function removeDevice(context: Context): Promise<void> {
  const { members, quorum } = await clusterSettings(context);
  const isPair = members.filter(({ votes }) => votes > 0).length === 2;
  const steps =
    isPair && quorum.tieRule === undefined
      ? ['Both nodes are now needed for quorum. With fencing, enable two-node mode: systole quorum set two_node auto']
      : [];
  // Sent even if this node has no device, because an interrupted removal may have left one on another node.
  const result = 'no node has a quorum device now';
  await change(context, { device: null }, { action: 'remove the quorum device', result, steps });
}

interface Wording {
  readonly action: string;
  readonly result: string;
  readonly steps?: readonly string[];
}

async function change(context: Context, settings: QuorumSettingsChange, wording: Wording): Promise<void> {
  const { action, result, steps = [] } = wording;
  const { members } = await clusterSettings(context);
  const tieBreakers = typeof settings.auto_tie_breaker === 'object' ? (settings.auto_tie_breaker ?? []) : [];
  const unknown = [...Object.keys(settings.votes ?? {}), ...tieBreakers].find(
    (node) => !members.some(({ name }) => name === node),
  );
  if (unknown !== undefined) throw new SystoleError('notFound', `there is no node "${unknown}"`);
  if (!(await changeOnAllNodes(context, { type: 'setQuorum', settings }, action))) return;
  await untilVotesSettle(context);
  const { reason } = await context.client.quorum();
  context.answer({ settings, nextSteps: steps }, `${result}\nQuorum: ${String(reason)}${remainingSteps(steps)}`);
}
