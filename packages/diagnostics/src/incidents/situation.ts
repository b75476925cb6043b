/** The input from which incidents are built. Each finding and each stopped service belongs to at most one incident. */
import type { Incident, StatusFinding, StatusReport } from '@systole/api';
import { namesIn, type ResourceNames } from '@systole/api/resource-names';
import type { FindingFacts } from '../findings/facts.ts';
import { distinct } from './phrases.ts';
import { isStopped, type Service, Services } from './services.ts';

export class Situation {
  readonly report: StatusReport;
  readonly facts: FindingFacts;
  /** Unix time in milliseconds. */
  readonly now: number;
  readonly services: Services;
  readonly names: ResourceNames;
  #findings: readonly StatusFinding[];
  #stopped: readonly Service[];

  constructor(report: StatusReport, findings: readonly StatusFinding[], now: number, facts: FindingFacts) {
    this.report = report;
    this.facts = facts;
    this.now = now;
    this.services = new Services(report, facts);
    this.names = namesIn(report);
    this.#findings = findings;
    this.#stopped = this.services.all.filter(isStopped);
  }

  /** Returns the matching findings that no incident has claimed yet. */
  claimFindings(matches: (finding: StatusFinding) => boolean): readonly StatusFinding[] {
    const { claimed = [], rest = [] } = Object.groupBy(this.#findings, (one) => (matches(one) ? 'claimed' : 'rest'));
    this.#findings = rest;
    return claimed;
  }

  /** Returns the matching services that should be running but are stopped, and that no incident has claimed yet. */
  claimStopped(matches: (service: Service) => boolean): readonly Service[] {
    const { claimed = [], rest = [] } = Object.groupBy(this.#stopped, (one) => (matches(one) ? 'claimed' : 'rest'));
    this.#stopped = rest;
    return claimed;
  }
}

/** The fields that an incident takes over from its findings. */
export function summaryOf(
  findings: readonly StatusFinding[],
): Pick<Incident, 'codes' | 'nodes' | 'resources' | 'remedies' | 'since'> {
  const times = findings.flatMap(({ since }) => since ?? []);
  const remedies = findings.flatMap(({ cures }) => cures);
  return {
    codes: distinct(findings.map(({ code }) => code)),
    nodes: distinct(findings.map(({ about }) => about.node)),
    resources: distinct(findings.map(({ about }) => about.resource)),
    remedies: [...new Map(remedies.map((remedy) => [remedy.command, remedy])).values()],
    ...(times.length === 0 ? {} : { since: Math.min(...times) }),
  };
}
