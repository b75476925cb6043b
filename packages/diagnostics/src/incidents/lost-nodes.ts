/** One incident for each node that is missing or being fenced, with its services and the progress of its fencing. */
import type { Incident, NodeRow, StatusFinding } from '@systole/api';
import { byDevices, diagnosticText, isOnlyByWatchdog } from '@systole/kernel';
import { certainlyOff } from '@systole/language/edits/remedies';
import { isKnownAlive } from '../findings/fencing.ts';
import { formatTime } from '../text/time.ts';
import { are, distinct, instruction, inWords, remedyStep, they } from './phrases.ts';
import { willRecover } from './planned-recovery.ts';
import { isOutage, namesOf, type Service } from './services.ts';
import { type Situation, summaryOf } from './situation.ts';

const absences: ReadonlySet<string> = new Set(['node.unclean', 'node.grace', 'node.offline']);

export const lostNodes = (situation: Situation): readonly Incident[] =>
  situation
    .claimFindings(({ code }) => absences.has(code))
    .flatMap((absence) => {
      const node = situation.report.nodes.find(({ name }) => name === absence.about.node);
      if (node === undefined) return [];
      // A fencing from before a graceful shutdown does not explain the absence.
      const isGraceful = situation.facts.departures.get(node.name)?.isGraceful === true;
      const [result] = situation.claimFindings(
        ({ code, about }) =>
          about.node === node.name && (code === 'fencing.failed' || (code === 'fencing.done' && !isGraceful)),
      );
      return absence.code === 'node.offline'
        ? offline(node, absence, result, situation)
        : unfenced(node, absence, result, situation);
    });

function offline(
  { name }: NodeRow,
  absence: StatusFinding,
  result: StatusFinding | undefined,
  situation: Situation,
): Incident {
  const { services } = situation;
  const hasFailed = result?.code === 'fencing.failed';
  const [staysOff] = situation.claimFindings(({ code, about }) => code === 'fencing.staysOff' && about.node === name);
  const summary = summaryOf([absence]);
  const [remedy] = summary.remedies;
  const hosts = distinct(services.all.flatMap(({ runsOn, isFenceDevice }) => (isFenceDevice ? [] : runsOn)));
  const { devices = [] } =
    situation.report.fencing.find(({ target, state }) => target === name && state === 'ok') ?? {};
  const isFine = hosts.length > 0 && !services.all.some(isOutage);
  return {
    ...summary,
    key: `node ${name}`,
    level: hasFailed ? 'error' : 'warning',
    title: `${name} is offline`,
    ...(absence.cause === undefined ? {} : { reason: absence.cause }),
    details: [
      ...(isFine ? [`All services are running on ${inWords(hosts.toSorted())}.`] : []),
      ...(hasFailed ? [diagnosticText(result)] : []),
      ...(staysOff === undefined ? [] : [diagnosticText(staysOff)]),
      ...(!hasFailed && staysOff === undefined && result?.cause !== undefined
        ? [`It was ${isOnlyByWatchdog(devices) ? 'declared down' : 'fenced'} because ${result.cause}.`]
        : []),
    ],
    next: instruction(
      staysOff?.advice ?? absence.advice ?? (remedy === undefined ? `start ${name}` : remedyStep(remedy)),
    ),
    codes: distinct([absence.code, result?.code, staysOff?.code]),
  };
}

function unfenced(
  node: NodeRow,
  absence: StatusFinding,
  result: StatusFinding | undefined,
  situation: Situation,
): Incident {
  const { name, state } = node;
  const { report, services } = situation;
  const isThere = (service: Service): boolean =>
    service.rows.some(({ nodes, flags }) => nodes.includes(name) && flags.includes('unclean'));
  const hosted = services.all.filter((service) => isOutage(service) && isThere(service));
  const affected = [...hosted, ...situation.claimStopped(isOutage)];
  const down = namesOf(affected);
  const impacted = distinct(down.map((id) => situation.names.serviceOf(id)));
  const pending = report.fencing.find((row) => row.target === name && row.state === 'pending');
  // A watchdog wait starts again after a membership change. That is no reason to bypass fencing.
  const isWaitingAgain =
    pending !== undefined &&
    report.selfFencing?.watchdog !== undefined &&
    situation.facts.devicesFor(name).length === 0;
  const failure = result?.code === 'fencing.failed' && !isWaitingAgain ? result : undefined;
  const { failedStop } = situation.facts.departures.get(name) ?? {};
  const what = state === 'online' ? 'must be fenced' : 'is not responding';
  const summary = summaryOf(failure === undefined ? [absence] : [absence, failure]);
  // An operator who has powered the node off need not wait for a fence device that does not respond.
  const mayConfirm = absence.cures.length === 0 && pending !== undefined && !isKnownAlive(node);
  const remedies = mayConfirm ? [certainlyOff(name)] : summary.remedies;
  const confirmation = remedies.find(({ draft }) => 'act' in draft && draft.act === 'confirmDown');
  const broken = namesOf(
    situation.facts
      .devicesFor(name)
      .flatMap((id) => services.named(id) ?? [])
      .filter((device) => device.state !== 'up' && report.failures.some(({ resource }) => resource === device.name)),
  );
  const isAutomatic =
    failure === undefined && broken.length === 0 && (pending !== undefined || node.graceLeftMs !== undefined);
  const step = failure === undefined && broken.length === 0 ? remedies[0] : (confirmation ?? remedies[0]);
  const manual = step === undefined ? absence.advice && instruction(absence.advice) : remedyStep(step);
  const fast = state === 'online' ? [] : fastAmong(impacted, report);
  const next = isAutomatic ? automaticStep(node, affected, remedies, situation) : manual;
  return {
    ...summary,
    key: `node ${name}`,
    level: down.length === 0 ? 'error' : 'down',
    ...(down.length === 0
      ? { title: `${name} ${what}` }
      : { title: `${are(impacted)} probably down`, reason: `${name} ${what}` }),
    details: [
      ...(state === 'online' && pending?.cause !== undefined ? [`Cause: ${pending.cause}.`] : []),
      ...(failedStop === undefined ? [] : [`Just before, the ${failedStop}.`]),
      failure === undefined ? progressOf(node, absence, situation) : failure.text,
      ...(fast.length === 0
        ? []
        : [`Fast failover recovers ${inWords(fast)} as soon as the lease of ${name} has expired.`]),
      ...(failure === undefined && broken.length > 0
        ? [`That will probably fail, because ${are(broken)} not working.`]
        : []),
    ],
    ...(next === undefined ? {} : { next }),
    remedies,
    resources: down,
  };
}

function progressOf({ name, graceLeftMs }: NodeRow, absence: StatusFinding, { report, now }: Situation): string {
  const pending = report.fencing.find((row) => row.target === name && row.state === 'pending');
  const clock = (at: number): string => formatTime(at).slice(-'00:00:00'.length);
  if (pending === undefined)
    return graceLeftMs === undefined
      ? instruction(`${absence.cause ?? 'it has not been fenced'}.`)
      : `It may only be paused, so it has until ${clock(now + graceLeftMs)} to return (fencing-grace).`;
  const by = byDevices(pending.devices);
  return pending.actsFrom !== undefined && pending.actsFrom > now
    ? `${name} will be fenced${by} at ${clock(pending.actsFrom)}, after the configured delay.`
    : `${name} is being fenced${by}.`;
}

const fastAmong = (names: readonly string[], { services = [] }: Situation['report']): readonly string[] =>
  names.filter((name) => services.some((one) => one.name === name && one.failover?.isFast === true));

function automaticStep(
  { name, graceLeftMs }: NodeRow,
  affected: readonly Service[],
  remedies: Incident['remedies'],
  situation: Situation,
): string {
  const { report, names } = situation;
  const ownersOf = (services: readonly Service[]): readonly string[] =>
    distinct(services.map((one) => names.serviceOf(one.name)));
  const down = ownersOf(affected);
  const stranded = report.resources.flatMap(({ replication: { volume } = {} }) =>
    volume?.soleCopy === 'peer' && volume.peer === name ? volume.service : [],
  );
  if (stranded.length > 0)
    return `Bring ${name} back after it has been fenced: it has the only current data of ${inWords(stranded)}.`;
  if (down.length > 0 && fastAmong(down, report).length === down.length) return 'No action is needed.';
  const fence = remedies.find(({ draft }) => 'act' in draft && draft.act === 'fence');
  if (graceLeftMs !== undefined && fence !== undefined) return `Wait, or fence it now: ${fence.command}`;
  const unplanned = ownersOf(affected.filter((one) => !willRecover(one, situation)));
  if (unplanned.length > 0)
    return `Bring ${name} back after it has been fenced: the cluster has no plan yet to recover ${inWords(unplanned)} without it.`;
  return down.length === 0
    ? 'No action is needed unless fencing fails.'
    : `No action is needed: ${they(down)} will start on another node as soon as ${name} is off.`;
}
