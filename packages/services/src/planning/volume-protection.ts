/** Plans `service set --encrypt` and `--strict`, and their opposites, which change a running volume. */
import type { ServiceParts, Volume, VolumeProtection } from '@systole/cib';
import { sh } from '@systole/kernel';
import { refused } from '@systole/procedures/run';
import { byText } from '../by-text.ts';
import { differences } from '../definition/differences.ts';
import type { Definition } from '../definition/options.ts';
import { needVolume } from '../parts.ts';
import { protectionProblems } from '../volume/checks.ts';
import { copyStates, verificationObstacle } from '../volume/copies.ts';
import { changedSettings, optionsFor } from '../volume/protection.ts';
import { type ServicePlan, unchanged } from './plan.ts';
import type { Planner, Planning } from './planner.ts';
import { needEsp, needNoProblems } from './volume-setup.ts';
import { surveyStorage } from './volume-survey.ts';

/** For a repeated `service add`. @throws SystoleError `refused` */
export function needSameProtection(name: string, volume: Volume, wanted: VolumeProtection = {}): void {
  const options = optionsFor(changedSettings(volume, wanted), wanted);
  if (options.length > 0)
    throw refused(
      `${name} already exists with other settings. To change them, run: ${sh`systole service set ${name}`} ${options.join(' ')}`,
    );
}

/** Giving up a protection is never refused, because that is how a service continues without its second copy. */
function* needProtectable(planner: Planner, name: string, volume: Volume, added: VolumeProtection): Planning {
  if (added.strict !== true && added.encrypt !== true) return;
  const nodes = volume.copies.map(({ node }) => node);
  const obstacle = verificationObstacle(copyStates(planner.cib, volume, planner.status));
  if (obstacle !== undefined) throw refused(`cannot change the volume of ${name}: ${obstacle}; see: systole status`);
  const found = yield* surveyStorage(planner, name, { directories: [], disks: [] }, nodes);
  const pair = found.filter(({ node }) => nodes.includes(node));
  const what = `change the volume of ${name}`;
  needNoProblems(
    planner,
    what,
    byText(pair, (one) => protectionProblems(one, added)),
    [],
  );
  if (added.encrypt === true) yield* needEsp(planner, what, volume, volume.copies);
}

export function* planProtection(
  planner: Planner,
  service: ServiceParts,
  current: Definition,
  wanted: VolumeProtection,
): Planning<ServicePlan> {
  const [{ name }, volume] = [service, needVolume(service)];
  const settings = changedSettings(volume, wanted);
  if (settings.length === 0)
    return unchanged({}, `The volume of ${name} already has these settings; nothing to change`);
  const protection: VolumeProtection = Object.fromEntries(settings.map((setting) => [setting, wanted[setting]]));
  yield* needProtectable(planner, name, volume, protection);
  const text = `The command would apply ${optionsFor(settings, wanted).join(' ')} to the volume of ${name}.`;
  return {
    action: 'changed',
    differences: differences(current, { ...current, ...protection }),
    preview: { facts: { changed: true }, text },
    work: { type: 'protect', volume, protection },
  };
}
