/** Findings about devices that are not used for a node, and about machines that have not been powered on again. */
import type { StatusFinding, StatusReport } from '@systole/api';
import { listed, sh } from '@systole/kernel';
import { switchOn } from '@systole/language/edits/remedies';
import type { PowerOn, UnusableDevice } from '@systole/stonith';
import type { FindingFacts } from './facts.ts';

/** How to repair a device that is not used for a node. */
export const fixOf = (unusable: UnusableDevice): string =>
  unusable.kind === 'sharedOutlet'
    ? unusable.fix
    : `correct the address or plug of ${unusable.device}; if you have corrected the cabling or the device instead, run: ${sh`systole stonith trust ${unusable.device} ${unusable.target}`}`;

export function fenceDeviceFindings(report: StatusReport, { fencing }: FindingFacts): readonly StatusFinding[] {
  if (fencing === undefined) return [];
  const stateOf = (target: string): string | undefined => report.nodes.find(({ name }) => name === target)?.state;
  const unusable = fencing.unusable.filter(({ target }) => stateOf(target) !== undefined);
  const waiting = fencing.powerOns.filter(({ target }) => stateOf(target) === 'offline');
  return [
    ...[...Map.groupBy(unusable, ({ reason }) => reason).values()].flatMap(unusableFinding),
    ...[...Map.groupBy(waiting, ({ target }) => target).values()].flatMap((all) => powerFinding(all, report)),
  ];
}

/** `same` has one entry for each node that the problem affects. */
function unusableFinding(same: readonly UnusableDevice[]): readonly StatusFinding[] {
  const [first] = same;
  if (first === undefined) return [];
  const { device, target, reason: text } = first;
  const rest = { level: 'error', text, advice: fixOf(first), cures: [] } as const;
  if (first.kind === 'distrusted') {
    const cause = `it may control another machine, and is no longer used for ${target}`;
    return [{ ...rest, code: 'fencing.distrusted', cause, since: first.since, about: { node: target } }];
  }
  const cause = `until this is corrected, it is not used to fence ${listed(same.map((one) => one.target))}`;
  return [{ ...rest, code: 'fencing.sharedOutlet', cause, about: { resource: device } }];
}

/** Reports the latest power-on of one node. */
function powerFinding(all: readonly PowerOn[], { quorate }: StatusReport): readonly StatusFinding[] {
  const [latest] = all.toSorted((a, b) => b.at - a.at);
  if (latest === undefined) return [];
  const { target, device, state, reason, at: since } = latest;
  const rest = { since, about: { node: target } };
  if (state !== 'failed') {
    const text = `${target} is still powered off after fencing: waiting for ${device} to power it on`;
    return [{ ...rest, code: 'fencing.poweringOn', level: 'note', text, cures: [] }];
  }
  const remedy = switchOn(target);
  return [
    {
      ...rest,
      code: 'fencing.staysOff',
      level: 'warning',
      text: `${target} stays powered off after fencing`,
      cause: `${device} could not power it on (${reason})`,
      advice: `check the hardware and the power supply of the machine, then ${quorate ? `run: ${remedy.command}` : 'power it on'}`,
      cures: quorate ? [remedy] : [],
    },
  ];
}
