/** Says in plain words what `service add` will do. */
import type { Program } from '@systole/diagnostics/findings/programs';
import type { OutsideCopies } from '../steps/copies-outside.ts';
import { type Settings, withoutSecretSettings } from './settings.ts';
import { describeOutside } from './unit-installation.ts';

export interface Announcement {
  readonly settings: Settings;
  /** The nodes that can run the service. */
  readonly nodes: readonly string[];
  readonly outside: readonly OutsideCopies[];
  readonly volumeSteps?: readonly string[] | undefined;
}

const describeProgram = ({ kind, value }: Program): string =>
  ({ unit: value, command: `the command "${value}"`, compose: `the Compose project in ${value}` })[kind];

function describePlacement(
  { programs, addresses, isStateless, dataNode }: Settings,
  nodes: readonly string[],
): readonly string[] {
  const what = programs.map(describeProgram).join(', then ');
  const ips = addresses.map(({ ip }) => ip).join(' and ');
  const [first, second] = nodes;
  if (isStateless)
    return [
      `run ${what} on ${second === undefined ? 'every node' : nodes.join(', ')}`,
      ...(ips === '' ? [] : [`put ${ips} on one node where it works, and move it if that node or its instance fails`]),
    ];
  const at = ips === '' ? '' : ` at ${ips}`;
  if (dataNode !== undefined)
    return [`run ${what}${at} only on ${dataNode}, with the data that it finds there, and restart it if it fails`];
  const where = second === undefined ? `on ${first ?? 'one node'}` : `on one of ${nodes.join(', ')}`;
  const recovery =
    second === undefined ? 'restart it if it fails' : 'restart it or move it to another node if it fails';
  return [`run ${what} ${where}${at}, and ${recovery}`];
}

/** Each step continues the sentence "The command will". */
export function describeSteps({ settings, nodes, outside, volumeSteps = [] }: Announcement): readonly string[] {
  const shown = withoutSecretSettings(settings);
  const { disable, stop } = describeOutside(outside);
  return [
    ...disable,
    ...stop,
    ...volumeSteps,
    ...(shown.needs.length === 0 ? [] : [`start the service only after ${shown.needs.join(' and ')}`]),
    ...describePlacement(shown, nodes),
    ...(shown.fastFailoverMs === undefined ? [] : ['let it fail over without waiting for fencing']),
    ...(shown.check === undefined ? [] : [`check its health with ${shown.check}`]),
  ];
}
