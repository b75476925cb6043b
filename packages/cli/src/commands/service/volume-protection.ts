/** `systole service set --encrypt` and `--strict`, and their opposites: changes a running volume. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Volume, VolumeProtection } from '@systole/cib';
import { sh } from '@systole/kernel';
import { refused } from '@systole/procedures/run';
import { stateOf } from '@systole/procedures/services';
import { byText } from '@systole/services/by-text';
import { assign } from '@systole/services/definition/draft-edits';
import { needVolume, serviceNamed } from '@systole/services/parts';
import { protectionProblems } from '@systole/services/volume/checks';
import { copyStates, verificationObstacle } from '@systole/services/volume/copies';
import { present } from '../../host/time-zone.ts';
import { changeConfiguration, serviceCommand } from '../../shell/change.ts';
import type { Context } from '../../shell/context.ts';
import { announce } from './report.ts';
import type { Outcome } from './volume-set.ts';
import { needEsp, needNoProblems } from './volume-setup.ts';
import { surveyStorage } from './volume-survey.ts';

const pollMs = 1000;
/** Enough for the keys to be exchanged, and for the copies to reconnect. A resynchronization that is copying data has no timeout. */
const reconnectTimeoutMs = 120_000;

type Setting = keyof VolumeProtection;

/** A volume is not strict unless it says so, but its encryption can be undecided. */
const changedSettings = (volume: Volume, wanted: VolumeProtection): readonly Setting[] =>
  (['strict', 'encrypt'] as const).filter(
    (setting) => wanted[setting] !== undefined && wanted[setting] !== { strict: false, ...volume }[setting],
  );

const optionsFor = (settings: readonly Setting[], wanted: VolumeProtection): readonly string[] =>
  settings.map((setting) => `--${wanted[setting] === true ? '' : 'no-'}${setting}`);

/** For a repeated `service add`. @throws SystoleError `refused` */
export function needSameProtection(name: string, volume: Volume, wanted: VolumeProtection = {}): void {
  const options = optionsFor(changedSettings(volume, wanted), wanted);
  if (options.length > 0)
    throw refused(
      `${name} already exists with other settings. To change them, run: ${sh`systole service set ${name}`} ${options.join(' ')}`,
    );
}

async function readCopies(context: Context, volume: Volume) {
  const cib = await context.client.cib();
  const copies = copyStates(cib.configuration, volume, await context.client.status());
  const { nodeByName } = stateOf(cib, present());
  const reports = copies.map(({ node }) =>
    nodeByName.get(node)?.attributes.get(`volume-protection-${volume.primitive}`),
  );
  return { copies, isInEffect: (setting: Setting) => reports.every((report) => report?.split(' ').includes(setting)) };
}

/** An agent reports the encryption only while it is connected, and after it has received data with the peer's key. */
async function takesEffect(context: Context, volume: Volume, settings: readonly Setting[]): Promise<boolean> {
  for (let deadline = performance.now() + reconnectTimeoutMs; performance.now() < deadline; await sleep(pollMs)) {
    const { copies, isInEffect } = await readCopies(context, volume);
    if (settings.every(isInEffect) && verificationObstacle(copies) === undefined) return true;
    if (copies.some(({ replication }) => replication?.lagBytes !== undefined))
      deadline = performance.now() + reconnectTimeoutMs;
  }
  // After reconnecting, the nodes compare their recent writes, which can take longer. Undoing the change would only repeat that.
  return settings.every((await readCopies(context, volume)).isInEffect);
}

/** Giving up a protection is never refused, because that is how a service continues without its second copy. */
async function needProtectable(context: Context, name: string, volume: Volume, added: VolumeProtection): Promise<void> {
  if (added.strict !== true && added.encrypt !== true) return;
  const nodes = volume.copies.map(({ node }) => node);
  const obstacle = verificationObstacle((await readCopies(context, volume)).copies);
  if (obstacle !== undefined) throw refused(`cannot change the volume of ${name}: ${obstacle}; see: systole status`);
  const found = await surveyStorage(context, name, { directories: [], disks: [] }, nodes);
  const pair = found.filter(({ node }) => nodes.includes(node));
  const what = `change the volume of ${name}`;
  needNoProblems(
    context,
    what,
    byText(pair, (one) => protectionProblems(one, added)),
    [],
  );
  if (added.encrypt === true) await needEsp(context, what, volume, volume.copies);
}

export async function protect(context: Context, name: string, wanted: VolumeProtection): Promise<Outcome> {
  const volume = needVolume(serviceNamed((await context.client.cib()).configuration, name));
  const settings = changedSettings(volume, wanted);
  if (settings.length === 0)
    return { facts: { changed: false }, text: `The volume of ${name} already has these settings; nothing to change` };
  const change: VolumeProtection = Object.fromEntries(settings.map((setting) => [setting, wanted[setting]]));
  await needProtectable(context, name, volume, change);
  const options = optionsFor(settings, wanted);
  if (context.options.isDryRun)
    return { facts: { changed: true }, text: `The command would apply ${options.join(' ')} to the volume of ${name}.` };
  const store = (values: VolumeProtection) =>
    changeConfiguration(
      context,
      serviceCommand('set', name, ...optionsFor(settings, values)),
      (draft) => {
        for (const setting of settings)
          assign(draft, volume.primitive, 'parameters', setting, values[setting]?.toString());
      },
      [volume.clone, volume.primitive],
    );
  await store(change);
  const added = settings.filter((setting) => wanted[setting] === true);
  if (change.encrypt === true) announce(context, 'Encrypting the replication; writes may pause for a few seconds …');
  if (added.length > 0 && !(await takesEffect(context, volume, added))) {
    await store(volume);
    const firewall = `, and that the firewalls allow IP protocol 50 (ESP) between ${volume.copies.map(({ address }) => address).join(' and ')}`;
    throw refused(
      `${optionsFor(added, wanted).join(' and ')} has not taken effect on both nodes, so the change has been undone. Check that ${name} is not in maintenance${change.encrypt === true ? firewall : ''}`,
    );
  }
  return { facts: { changed: true }, text: `The volume of ${name} now has ${options.join(' and ')}.` };
}
