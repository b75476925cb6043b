/** `systole quorum set`, `votes` and `device`: changes the quorum settings of a running cluster. */
import { resolve } from 'node:path';
import type { QuorumSettingsChange, TieBreakerSetting } from '@systole/api';
import { clusterOption } from '@systole/cib';
import { defined, parseDuration, SystoleError } from '@systole/kernel';
import { readCommandOptions } from '../../shell/command-options.ts';
import type { Context } from '../../shell/context.ts';
import { UsageError } from '../../shell/failure.ts';
import { clusterSettings } from '../../shell/procedure.ts';
import { changeOnAllNodes, remainingSteps, untilVotesSettle } from '../cluster/cluster-settings.ts';
import { addDeviceOptions } from '../../options/members.ts';

type Device = NonNullable<QuorumSettingsChange['device']>;

const votesMax = 255;

export const fencingDelayStep =
  'In a split brain, both nodes try to fence each other. Check that a fencing delay decides the race: systole verify';

const isFencingEnabled = async (context: Context): Promise<boolean> =>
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
      return { auto_tie_breaker: isOff ? null : tieBreakerOf(value) };
    case 'last_man_standing':
    case 'allow_downscale':
      if (isOn || isOff) return { [name]: isOn ? true : null };
      throw invalid('on or off');
    case 'last_man_standing_window': {
      const window = parseDuration(value);
      // A bare number would be seconds here, but milliseconds in the configuration file.
      if (window.ok && window.value > 0 && !/^\d+$/.test(value)) return { last_man_standing_window: window.value };
      if (value === 'default') return { last_man_standing_window: null };
      throw invalid('a duration with a unit, such as 10s, or default');
    }
    case 'expected_votes':
      if (/^[1-9]\d{0,3}$/.test(value)) return { expected_votes: Number(value) };
      if (value === 'default') return { expected_votes: null };
      throw invalid('a number of votes, or default');
    default:
      throw new UsageError(`unknown setting "${name}"; systole help quorum set lists the settings`);
  }
}

const tieBreakerOf = (value: string): TieBreakerSetting =>
  value === 'lowest' || value === 'highest' ? value : value.split(',');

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
  const { values, positionals } = readCommandOptions(args, addDeviceOptions, { allowPositionals: true });
  const [kind = '', ...places] = positionals;
  const device = { ...deviceOf(kind, places, values), ...deviceTuning(values) };
  const name = `${deviceNames[kind] ?? kind} ${places.join(', ')}`;
  await change(context, { device }, { action: `add the ${name}`, result: `added the ${name}` });
}

const deviceNames: Readonly<Record<string, string>> = {
  arbiter: 'arbiter',
  disk: 'witness disk',
  http: 'HTTP witness',
};

function deviceOf(
  kind: string,
  places: readonly string[],
  { 'token-file': tokenFile, 's3-credentials': s3File }: { 'token-file'?: string; 's3-credentials'?: string },
): Device {
  const [place] = places;
  if (tokenFile !== undefined && kind !== 'http') throw new UsageError('--token-file applies only to an HTTP witness');
  if (s3File !== undefined && (kind !== 'http' || tokenFile !== undefined))
    throw new UsageError('--s3-credentials applies only to an HTTP witness, and cannot be combined with --token-file');
  if (kind === 'http' && place?.startsWith('s3://') === true)
    throw new UsageError("expected the object's HTTP URL, such as https://BUCKET.s3.REGION.amazonaws.com/KEY");
  if (kind === 'arbiter' && place !== undefined) return { arbiter: places };
  if (kind === 'disk' && place !== undefined && places.length === 1) return { disk: resolve(place) };
  if (kind === 'http' && place !== undefined && places.length === 1)
    return defined({
      http: place,
      http_token: tokenFile && resolve(tokenFile),
      s3_credentials: s3File && resolve(s3File),
    });
  throw new UsageError('expected "arbiter HOST[:PORT] …", "disk PATH" or "http URL"');
}

function deviceTuning(values: {
  readonly algorithm?: string;
  readonly votes?: string;
  readonly 'tie-breaker'?: string;
}): Device {
  const { algorithm, votes, 'tie-breaker': tieBreaker } = values;
  if (algorithm !== undefined && algorithm !== 'ffsplit' && algorithm !== 'last_man_standing')
    throw new UsageError(`invalid algorithm "${algorithm}"; expected ffsplit or last_man_standing`);
  if (votes !== undefined && (!/^[1-9]\d*$/.test(votes) || Number(votes) > votesMax))
    throw new UsageError(`invalid number of votes "${votes}"; expected 1 to ${votesMax}`);
  return defined({
    algorithm,
    votes: votes === undefined ? undefined : Number(votes),
    tie_breaker: tieBreaker === undefined ? undefined : tieBreakerOf(tieBreaker),
  } as const);
}

export async function removeDevice(context: Context): Promise<void> {
  const { members, quorum } = await clusterSettings(context);
  const isPair = members.filter(({ votes }) => votes > 0).length === 2;
  const steps =
    isPair && quorum.tieRule === undefined
      ? [
          'Both nodes are now needed for quorum. With fence devices, enable two-node mode: systole quorum set two_node auto',
        ]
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
  const tieBreakers = [settings.auto_tie_breaker, settings.device?.tie_breaker].flatMap((rule) =>
    typeof rule === 'object' ? (rule ?? []) : [],
  );
  const unknown = [...Object.keys(settings.votes ?? {}), ...tieBreakers].find(
    (node) => !members.some(({ name }) => name === node),
  );
  if (unknown !== undefined) throw new SystoleError('notFound', `there is no node "${unknown}"`);
  if (!(await changeOnAllNodes(context, { type: 'setQuorum', settings }, action))) return;
  await untilVotesSettle(context);
  const { reason } = await context.client.getQuorum();
  context.answer({ settings, nextSteps: steps }, `${result}\nQuorum: ${String(reason)}${remainingSteps(steps)}`);
}
