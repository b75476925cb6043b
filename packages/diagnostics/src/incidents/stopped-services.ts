/** Incidents for services that should be running and have not failed, but that the cluster has not started or promoted. */
import type { Incident, Remedy, StatusFinding } from '@systole/api';
import { commandFor } from '@systole/cib';
import { diagnosticText, sh } from '@systole/kernel';
import { endStandby, removeConstraint, start } from '@systole/language/edits/remedies';
import { awaitedDataNode } from '../findings/local-data.ts';
import { isInstalling } from '../outcome/awaited-versions.ts';
import { are, distinct, instruction, inWords, remedyStep, they } from './phrases.ts';
import { dependentsText, isAllInStandby, isOutage, namesOf, probeFailuresOf, type Service } from './services.ts';
import { type Situation, summaryOf } from './situation.ts';

interface Obstacle {
  readonly reason?: string;
  readonly remedy?: Remedy | undefined;
  readonly advice?: string | undefined;
}

export const missingPrimaries = (situation: Situation): readonly Incident[] =>
  situation
    .claimFindings(({ code }) => code === 'resource.unpromoted')
    .map((finding) => {
      const { services, names } = situation;
      const clone = finding.about.resource ?? '';
      const members = services.all.filter(({ top }) => top === clone);
      const dependents = namesOf(
        situation.claimStopped((one) => services.prerequisitesOf(one).some(({ top }) => top === clone)),
      );
      const replicas = situation.claimFindings(
        ({ code, about }) => code.startsWith('replica.') && members.some(({ name }) => name === about.resource),
      );
      const isUnscored = members.every(({ name }) => situation.facts.hasPromotionScore?.(name) === false);
      const unpromoted = isUnscored
        ? 'its agent has not set a promotion score on any node'
        : 'it is running but has no promoted instance';
      return {
        ...summaryOf([finding, ...replicas]),
        key: `resource ${clone}`,
        level: 'down',
        ...(names.partOf(clone) === undefined
          ? { title: `${clone} has no primary`, reason: finding.cause ?? unpromoted }
          : {
              title: `${names.serviceOf(clone)} is down`,
              reason: `its data is not mounted on any node${finding.cause === undefined ? '' : `, because ${finding.cause}`}`,
            }),
        // With a cause, the next step has been chosen from the replicas' reports, which may each suggest another.
        details: [
          ...replicas.map((one) => (finding.cause === undefined ? diagnosticText(one) : one.text)),
          ...dependentsText(dependents, [clone], names),
        ],
        next:
          finding.cause === undefined
            ? `To see why${names.partOf(clone) === undefined ? ' no instance is promoted' : ''}, run: ${sh`systole explain ${names.serviceOf(clone)}`}`
            : instruction(finding.advice ?? ''),
        resources: distinct([clone, ...namesOf(members), ...dependents]),
      };
    });

export function stoppedServices(situation: Situation): readonly Incident[] {
  // A stopped replica of a service that is up remains a warning of its own.
  const findings = situation.claimFindings(
    ({ code, about: { resource = '' } }) =>
      code === 'resource.nowhere' && situation.services.named(resource)?.state !== 'up',
  );
  // While the cluster is busy, a stopped service may be about to start.
  if (findings.length === 0) return [];
  const stopped = situation.claimStopped(() => true);
  const direct = new Map(stopped.map((one) => [one, obstacleOf(one, findings, situation)]));
  // A service that has no obstacle of its own shares that of a prerequisite.
  const obstacles = stopped.map((service) => ({
    service,
    ...(direct.get(service) ??
      situation.services
        .prerequisitesOf(service)
        .map((one) => direct.get(one))
        .find((one) => one !== undefined)),
  }));
  return [...Map.groupBy(obstacles, ({ reason }) => reason).values()].map((group): Incident => {
    const all = group.map(({ service }) => service);
    const services = all.some(isOutage) ? all.filter(isOutage) : all;
    const ids = namesOf(services);
    const names = situation.names.all(ids);
    const { reason, remedy, advice }: Obstacle = group[0] ?? {};
    // A failed check, a link that is down or a missing fence device is reported as a message.
    const hints = reason === undefined ? situation.claimFindings(isHint) : [];
    const own = findings.filter(
      ({ about }) =>
        about.resource === undefined || services.some((one) => one === situation.services.named(about.resource ?? '')),
    );
    const [{ name, top, rows }] = services as [Service];
    const explain = sh`systole explain ${situation.names.serviceOf(rows[0]?.parts === undefined ? name : top)}`;
    return {
      ...summaryOf([...own, ...hints]),
      key: `resource ${name}`,
      level: services.some(isOutage) ? 'down' : 'warning',
      title: `${are(names)} not running`,
      reason: reason ?? `no node is eligible to run ${names.length === 1 ? 'it' : 'them'}`,
      details: [
        ...services.flatMap((one) => probeFailuresOf(one, situation.names)).slice(0, 2),
        ...hints.map(({ text }) => text),
      ],
      next:
        remedy === undefined
          ? instruction(advice ?? `to see why ${they(names)} cannot run, run: ${explain}`)
          : remedyStep(remedy),
      remedies: remedy === undefined ? [] : [remedy],
      resources: ids,
    };
  });
}

const isHint = ({ code }: StatusFinding): boolean => code === 'configuration.message';

function obstacleOf(service: Service, findings: readonly StatusFinding[], situation: Situation): Obstacle | undefined {
  const { report, services, names } = situation;
  const subject = names.of(service.name);
  const finding = findings.find(({ about }) => about.resource === service.name);
  const awaited = awaitedDataNode(report, situation.facts, service.name);
  if (awaited !== undefined) return { reason: awaited.cause, advice: awaited.advice };
  const bans = situation.facts.leftovers.filter(
    ({ isBan, resource }) => isBan && [service.name, service.top].includes(resource),
  );
  const [ban] = bans;
  if (ban !== undefined) {
    const nodes = inWords(distinct(bans.map(({ node }) => node)).toSorted());
    return {
      reason: `${names.of(ban.resource)} is banned from ${nodes}`,
      remedy: removeConstraint(names, 'ban', ban.resource),
    };
  }
  if (finding?.cause !== undefined) return { reason: finding.cause, remedy: finding.cures[0] };
  const { flags = [], failedProbes = [], ticket } = service.rows[0] ?? {};
  if (flags.includes('unmanaged')) return { reason: `${subject} is unmanaged`, remedy: finding?.cures[0] };
  if (flags.includes('maintenance'))
    return { reason: `maintenance mode keeps the cluster from starting ${names.serviceOf(service.name)}` };
  if (isAllInStandby(report)) {
    const online = report.nodes.filter(({ state }) => state === 'online');
    situation.claimFindings(({ code, level }) => code === 'node.standby' && level === 'note');
    const node = online.find(({ standbyByFailure }) => standbyByFailure !== true)?.name;
    return {
      reason: `${are(online.map(({ name }) => name))} in standby`,
      remedy: node === undefined ? undefined : endStandby(node),
    };
  }
  const disabled = services.disabledPrerequisitesOf(service);
  const [first] = disabled;
  if (first !== undefined) {
    // A group that was stopped as a whole is started as a whole.
    const isWhole = (top: string): boolean => services.all.every((one) => one.top !== top || disabled.includes(one));
    const idOf = ({ name, top }: Service): string => (isWhole(top) && !names.isOfService(name) ? top : name);
    return {
      reason: `a prerequisite was stopped on request: ${inWords(names.all(disabled.map(idOf)))}`,
      remedy: start(names, idOf(first)),
    };
  }
  const installing = report.versions?.filter((row) => row.service === service.top && isInstalling(row)) ?? [];
  if (installing.length > 0)
    return {
      reason: `${are(distinct(installing.map(({ node }) => node)).toSorted())} still installing the ${inWords(distinct(installing.map(({ kind }) => kind)))} of ${service.top}`,
      advice: 'wait until the installation has finished',
    };
  if (failedProbes.length >= report.nodes.filter(({ state, standby }) => state === 'online' && standby !== true).length)
    return {
      reason: `${subject} could not be probed on any node`,
      advice: `fix this on the nodes, then run: ${commandFor(names, 'refresh', service.name)}`,
    };
  if (ticket === undefined) return antiColocationOf(service, situation);
  return { reason: `this site has lost ticket ${ticket}, or cannot use it`, advice: finding?.advice };
}

/** Anti-colocation is the cause only if it excludes every node that could otherwise run resources. */
function antiColocationOf({ name, top }: Service, { report, services, facts }: Situation): Obstacle | undefined {
  const conflicts = (facts.antiColocations ?? [])
    .filter(({ dependent }) => dependent === name || dependent === top)
    .flatMap(({ id, primary }) =>
      services.all
        .filter((other) => other.name === primary || other.top === primary)
        .flatMap(({ runsOn }) => runsOn.map((node) => ({ id, primary, node }))),
    );
  const online = report.nodes.filter(({ state }) => state === 'online');
  const free = online.filter((one) => !conflicts.some(({ node }) => node === one.name));
  if (conflicts.length === 0 || free.some(({ standby }) => standby !== true)) return undefined;
  const list = (key: 'id' | 'primary' | 'node'): string => inWords(distinct(conflicts.map((one) => one[key])));
  const standby = free.length === 0 ? '' : `, and ${are(free.map((node) => node.name))} in standby`;
  const spare = free.find(({ standbyByFailure }) => standbyByFailure !== true);
  return {
    reason: `${name} must not run with ${list('primary')} on ${list('node')} (colocation ${list('id')})${standby}`,
    remedy: spare === undefined ? undefined : endStandby(spare.name),
  };
}
