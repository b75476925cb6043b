/** Changes the parameters of a running volume, and waits until its agents have applied them. */
import { diff, type Volume, type VolumeProtection } from '@systole/cib';
import { formatBytes, formatDiagnostic, sh, SystoleError } from '@systole/kernel';
import { call } from '@systole/procedures/host';
import { refused } from '@systole/procedures/run';
import { stateOf } from '@systole/procedures/services';
import { assign, edited } from '../definition/draft-edits.ts';
import type { Answer, GrowthWork, ProtectionWork } from '../planning/plan.ts';
import { ask } from '../planning/planner.ts';
import { surveyStorage } from '../planning/volume-survey.ts';
import type { VolumeRelease } from '../steps/volume-tasks.ts';
import { mib } from '../volume/checks.ts';
import { copyStates, verificationObstacle } from '../volume/copies.ts';
import { changedSettings, optionsFor, type Setting } from '../volume/protection.ts';
import { type Execution, host } from './host.ts';
import { observe } from './observe.ts';
import type { Session } from './watch.ts';

const pollMs = 500;
/** Enough for the keys to be exchanged, and for the copies to reconnect. A resynchronization that is copying data has no timeout. */
const reconnectTimeoutMs = 120_000;
const growTimeoutMs = 120_000;

/** @param options Those of the equivalent `service set`, for the history. */
function* store(
  { command: { name, isForced } }: Session,
  { primitive }: Volume,
  parameters: readonly (readonly [name: string, value: string | undefined])[],
  options: readonly string[],
): Execution {
  const { cib } = yield* observe();
  const configuration = edited(cib.configuration, (draft) => {
    for (const [key, value] of parameters) assign(draft, primitive, 'parameters', key, value);
  });
  const { warnings = [] } = yield* ask('changeConfiguration', {
    change: diff(cib, { ...cib, configuration }),
    command: [sh`service set ${name}`, ...options].join(' '),
    origin: JSON.stringify({ type: 'service', verb: 'set', service: name }),
    stops: 'accept',
    ...(isForced === true && { override: 'force' }),
  });
  for (const warning of warnings) yield* call('remark', formatDiagnostic(warning));
}

/** An agent reports the encryption only while it is connected, and after it has received data with the peer's key. */
function* takesEffect(volume: Volume, settings: readonly Setting[]): Execution<boolean> {
  for (let deadline: number | undefined; ; yield* call('sleep', pollMs)) {
    const { cib, status, present, now } = yield* observe();
    const copies = copyStates(cib, volume, status);
    const { nodeByName } = stateOf(cib, present);
    const isInEffect = copies.every(({ node }) => {
      const reported = nodeByName.get(node)?.attributes.get(`volume-protection-${volume.primitive}`)?.split(' ') ?? [];
      return settings.every((setting) => reported.includes(setting));
    });
    if (isInEffect && verificationObstacle(copies) === undefined) return true;
    if (deadline === undefined || copies.some(({ replication }) => replication?.lagBytes !== undefined))
      deadline = now + reconnectTimeoutMs;
    // After reconnecting, the nodes compare their recent writes, which can take longer. Undoing the change would only repeat that.
    if (now > deadline) return isInEffect;
  }
}

export function* protect({ volume, protection }: ProtectionWork, session: Session): Execution<Answer> {
  const { name } = session.command;
  const settings = changedSettings(volume, protection);
  const set = (values: VolumeProtection): Execution =>
    store(
      session,
      volume,
      settings.map((setting) => [setting, values[setting]?.toString()]),
      optionsFor(settings, values),
    );
  yield* set(protection);
  const added = settings.filter((setting) => protection[setting] === true);
  if (protection.encrypt === true)
    yield* host('announce', 'Encrypting the replication; writes may pause for a few seconds …');
  if (added.length > 0 && !(yield* takesEffect(volume, added))) {
    yield* set(volume);
    const firewall = `, and that the firewalls allow IP protocol 50 (ESP) between ${volume.copies.map(({ address }) => address).join(' and ')}`;
    throw refused(
      `${optionsFor(added, protection).join(' and ')} has not taken effect on both nodes, so the change has been undone. Check that ${name} is not in maintenance${protection.encrypt === true ? firewall : ''}`,
    );
  }
  const text = `The volume of ${name} now has ${optionsFor(settings, protection).join(' and ')}.`;
  return { facts: { service: name, changed: true }, text };
}

export function* grow({ volume, sizeMib }: GrowthWork, session: Session): Execution<Answer> {
  const { name } = session.command;
  yield* store(session, volume, [['size', String(sizeMib)]], ['--grow']);
  for (let deadline: number | undefined; ; yield* call('sleep', pollMs)) {
    const { cib, present, now } = yield* observe();
    // The agent reports the size of the mounted file system.
    const sizes = stateOf(cib, present).nodes.map(({ attributes }) =>
      attributes.get(`volume-size-${volume.primitive}`),
    );
    if (sizes.some((size) => Number(size) >= sizeMib))
      return {
        facts: { service: name, changed: true, sizeMib },
        text: `The volume of ${name} has grown to ${formatBytes(sizeMib * mib)}.`,
      };
    if (now > (deadline ??= now + growTimeoutMs))
      throw new SystoleError(
        'timedOut',
        `the volume of ${name} has not grown yet. It does so as soon as it is mounted and both copies are in sync; see: systole status`,
      );
  }
}

/** Says where the data of a removed service is. It looks at the directories, because data that does not fit stays on the disk. */
export function* describeRelease({ volume, newest }: VolumeRelease, runId: string): Execution<string> {
  const { name, directories, copies } = volume;
  const found = newest && (yield* surveyStorage({ random: () => runId }, name, { directories, disks: [] }, []));
  const facts = found?.find(({ node }) => node === newest?.node)?.storage.directories ?? [];
  const copied = facts.filter(({ exists }) => exists).map(({ path }) => path);
  const left = directories.filter((path) => !copied.includes(path));
  const disks = (newest === undefined ? copies : [newest]).map(
    ({ node, disk }) => `on ${node}: ${sh`mount -t ext4 ${disk} /mnt`}`,
  );
  return [
    ...(copied.length === 0 ? [] : [`Its data is in ${copied.join(', ')} on ${newest?.node}.`]),
    ...(left.length === 0
      ? []
      : [
          `The data of ${left.join(', ')} was not copied back. To read it in ${left.map((path) => `/mnt${path}`).join(', ')}, run ${disks.join(', or ')}`,
        ]),
    `The disks still have the volume: ${copies.map(({ node, disk }) => `${disk} on ${node}`).join(', ')}. To reuse one, erase it with wipefs --all.`,
  ].join('\n');
}
