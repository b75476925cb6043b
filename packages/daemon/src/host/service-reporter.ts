/** Lets the DC send an alert when a job or a backup has a problem, a node is unfit for a service or a certificate expires, and another when that is over. */
import type { StatusFinding, StatusReport } from '@systole/api';
import { attributesOn, factRequest, type FactRequest, type NodeFact, nodeFacts, readFacts } from '@systole/cib';
import { backupFindings } from '@systole/diagnostics/findings/backups';
import { jobFindings } from '@systole/diagnostics/findings/jobs';
import { certificateFindings, installationFindings, isExpiring } from '@systole/diagnostics/findings/service-versions';
import type { ClusterNode } from '@systole/node';
import { backupRows } from '@systole/services/backups/rows';
import type { PeriodicCheck } from './runtime/periodic-check.ts';

const checkEveryMs = 3000;

type Report = Pick<StatusReport, 'jobs' | 'backups' | 'resources' | 'versions' | 'certificates' | 'quorate'>;

interface ReporterParts {
  readonly node: Pick<ClusterNode, 'self' | 'cib' | 'controller'>;
  readonly wall: () => number;
  readonly report: () => Promise<Report>;
  readonly publish: (update: FactRequest) => Promise<unknown>;
}

/** By the code of a finding. */
const serviceFacts = new Map<string, NodeFact<string>>([
  ['version.failed', nodeFacts.unfit],
  ['certificate.expiring', nodeFacts.expiringCertificate],
]);
const facts = [nodeFacts.job, nodeFacts.backupProblem, nodeFacts.interruptedJob, ...serviceFacts.values()];

function attributeOf({ code, about }: StatusFinding): string {
  if (code.startsWith('backup.')) return `${nodeFacts.backupProblem.name}${about.resource}`;
  const fact = serviceFacts.get(code) ?? (code === 'job.interrupted' ? nodeFacts.interruptedJob : nodeFacts.job);
  return `${fact.name}${about.resource}`;
}

/** The text of each attribute that should exist. */
function problemsIn(report: Report, now: number): ReadonlyMap<string, string> {
  const ofServices = [
    ...installationFindings(report),
    ...certificateFindings(report, now, { namesNodes: false }),
  ].filter(({ code }) => serviceFacts.has(code));
  return new Map(
    Map.groupBy([...jobFindings(report), ...backupFindings(report), ...ofServices], attributeOf)
      .entries()
      .map(([name, found]) => [name, [...found.map(({ text }) => text), found[0]?.advice].join('; ')]),
  );
}

/** A problem must be found twice in a row. Its attribute stays on the node that has it, so a change of the DC sends no alert. */
export function serviceReporter({ node, wall, report, publish }: ReporterParts): PeriodicCheck {
  let previous: ReadonlyMap<string, string> = new Map();
  const nodes = () =>
    node.cib.status.nodes.map(({ id, name = id }) => ({ name, attributes: attributesOn(node.cib, name) }));
  const published = () =>
    nodes().flatMap(({ name, attributes }) =>
      facts.flatMap((fact) =>
        readFacts(attributes, fact).map(([subject, text]) => ({ name, attribute: fact.name + subject, text })),
      ),
    );
  async function check(): Promise<void> {
    const status = await report();
    if (!status.quorate) return;
    const [problems, known, before] = [problemsIn(status, wall()), published(), previous];
    previous = problems;
    // The nodes' fitness and certificates are undecided while a procedure is installing a version.
    const undecided = new Set(
      status.versions?.flatMap(({ service, isChanging }) =>
        isChanging === true ? [...serviceFacts.values()].map(({ name }) => name + service) : [],
      ),
    );
    for (const attribute of new Set([...problems.keys(), ...known.map((one) => one.attribute)]).difference(undecided)) {
      const [text, open] = [problems.get(attribute), known.find((one) => one.attribute === attribute)];
      if (text !== open?.text && text === before.get(attribute))
        await publish(factRequest(open?.name ?? node.self, { [attribute]: text ?? null }));
    }
  }
  // Without a sign of a problem, the status need not be computed.
  const isSuspect = (): boolean =>
    backupRows(node.cib, wall()).some(({ problems }) => problems.length > 0) ||
    Object.values(node.cib.status.jobs ?? {}).some(
      ({ next = Infinity, runs }) =>
        next * 1000 < wall() || runs.slice(0, 2).some(({ result = 'succeeded' }) => result !== 'succeeded'),
    ) ||
    nodes().some(
      ({ attributes }) =>
        readFacts(attributes, nodeFacts.versions).some(([, reports]) =>
          Object.values(reports).some(({ state }) => state === 'failed'),
        ) ||
        readFacts(attributes, nodeFacts.certificates).some(([, all]) => all.some((one) => isExpiring(one, wall()))),
    );
  return {
    intervalMs: checkEveryMs,
    isNeeded: () => node.controller.state.dc === node.self && node.cib.configuration.alerts.length > 0,
    run: () => {
      if (isSuspect() || published().length > 0) void check();
      else previous = new Map();
    },
  };
}
