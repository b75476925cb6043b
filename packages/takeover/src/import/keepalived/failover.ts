/** Writes the resources and constraints for VRRP instances: addresses, checks, priorities and notify scripts. */
import type { Output, Parameters } from '../output.ts';
import { addressParameters } from './addresses.ts';
import {
  assumedPriority,
  type AttributeOf,
  type Candidate,
  candidatesOf,
  electionRules,
  isRequired,
  reportElection,
  stickinessOf,
} from './election.ts';
import type { Instance } from './instances.ts';
import type { FailoverUnit } from './pairing.ts';

/** The resource that stands for an instance or sync group. */
export interface FailoverResource {
  readonly id: string;
  /** Empty if the instance only runs scripts. */
  readonly addresses: readonly string[];
}

interface Check {
  readonly id: string;
  readonly parameters: Map<string, Parameters>;
}

/** @param isAlone Only one file was given. */
export function writeFailover(
  units: readonly FailoverUnit[],
  isAlone: boolean,
  output: Output,
): readonly FailoverResource[] {
  const checks = new Map<string, Check>();
  const attributeOf: AttributeOf = (node, { name, parameters }) => {
    // A script and a process may have the same name.
    const key = `${name} ${Object.keys(parameters).join(' ')}`;
    const check = checks.get(key) ?? {
      id: output.id(
        /^[A-Za-z]/.test(name) && !/^(?:date|rule|defined|not_defined|and|or)$/i.test(name) ? name : `check-${name}`,
      ),
      parameters: new Map(),
    };
    checks.set(key, check);
    check.parameters.set(node, parameters);
    return check.id;
  };
  const resources = units.flatMap((unit) => writeUnit(candidatesOf(unit), isAlone, attributeOf, output));
  if (checks.size > 0) output.section('Health checks. Each sets the node attribute of its own name to 1 or 0.');
  for (const { id, parameters } of checks.values()) {
    const isRoleCheck = [...parameters.values()].every(
      ({ run }) => run !== undefined && asksForRole.test(`${id} ${run}`),
    );
    output.cloned(id, 'check', parameters, isRoleCheck ? 'role-check' : undefined);
  }
  return resources;
}

/** The name or command of a script that asks whether this node is a database's primary, as with Patroni's REST API. */
const asksForRole = /(?<![a-z])(?:primary|leader|read-write|is[-_]?master|pg_is_in_recovery)(?![a-z])|:8008\/master\b/i;

function writeUnit(
  candidates: readonly Candidate[],
  isAlone: boolean,
  attributeOf: AttributeOf,
  output: Output,
): readonly FailoverResource[] {
  const lead = candidates[0]?.lead;
  if (lead === undefined) return [];
  const { source, name } = lead.group ?? lead;
  const id = output.id(name);
  const instances = candidates.flatMap((candidate) => candidate.instances);
  const addresses = [...new Set(instances.flatMap((instance) => instance.addresses.map(({ ip }) => ip)))];
  reportElection(candidates);
  if (isAlone) {
    source.report.add(
      'different',
      lead.source,
      `only one file was given, so the other nodes are assumed to have the same settings and priority ${assumedPriority(lead)}; for an exact result, pass NODE=FILE for every node`,
    );
  }

  output.section(`${source.keyword} ${name}`);
  const stickiness = stickinessOf(candidates);
  if (addresses.length > 0) {
    output.single(id, 'vip', new Map(candidates.map((one) => [one.node, vipParameters(one.instances)])), stickiness);
  } else {
    source.report.add('known', source, `${name} has no address; the placeholder resource ${id} marks the active node`);
    output.single(id, 'dummy', new Map(), stickiness);
    for (const one of instances.filter(({ routes, rules }) => routes.length + rules.length > 0)) {
      source.report.add('lost', one.source, 'routes and rules require an address; use ocf:heartbeat:Route instead');
    }
  }
  output.statement(`location ${output.id(`${id}-priority`)} ${id}`, ...electionRules(candidates, isAlone, attributeOf));
  output.restrict(
    id,
    candidates.map(({ node }) => node),
  );
  writeNotify(id, candidates, attributeOf, output);
  return [{ id, addresses }];
}

function vipParameters(instances: readonly Instance[]): Parameters {
  const addresses = [
    ...new Map(instances.flatMap((one) => one.addresses).map((one) => [`${one.ip} ${one.nic}`, one])).values(),
  ];
  return {
    ...addressParameters(
      addresses,
      instances.flatMap(({ routes }) => routes),
      instances.flatMap(({ rules }) => rules),
    ),
    ...Object.fromEntries(
      instances.flatMap(({ announcements }) =>
        Object.entries(announcements).filter(([, value]) => value !== undefined),
      ),
    ),
  };
}

/** Writes one promotable clone for the sync group's scripts, and one for each instance that has its own. */
function writeNotify(
  resource: string,
  candidates: readonly Candidate[],
  attributeOf: AttributeOf,
  output: Output,
): void {
  const byOwner = new Map<string, Map<string, Parameters>>();
  for (const { node, lead, instances, trackers } of candidates) {
    const owners = [
      { key: 'group', owner: lead.group, type: 'GROUP', priority: 0 },
      ...instances.map((owner, index) => ({ key: String(index), owner, type: 'INSTANCE', priority: owner.priority })),
    ];
    for (const { key, owner, type, priority } of owners) {
      if (owner?.notify === undefined) continue;
      const required = trackers.filter(isRequired);
      const links = required.flatMap(({ parameters }) => parameters['link'] ?? []);
      const conditions = required
        .filter(({ parameters }) => parameters['link'] === undefined)
        .map((check) => attributeOf(node, check));
      const weights = trackers.flatMap(({ effect, when, ...check }) =>
        effect === 'fault' ? [] : [`${attributeOf(node, check)}=${when === 'passing' ? 1 : 0}:${effect}`],
      );
      const parameters = {
        ...owner.notify,
        type,
        priority: String(priority),
        weights: (type === 'INSTANCE' && weights.join(' ')) || undefined,
        conditions: conditions.join(' ') || undefined,
        link: links.join(' ') || undefined,
      };
      byOwner.set(key, (byOwner.get(key) ?? new Map<string, Parameters>()).set(node, parameters));
      if (
        switchesDatabase(
          owner.notify,
          trackers.map((tracker) => `${tracker.name} ${tracker.parameters['run'] ?? ''}`),
        )
      ) {
        owner.source.report.add(
          'different',
          owner.source,
          'these notify scripts seem to switch a database. In a split brain both nodes become writable, as with keepalived; to prevent that, use fencing and a promotable agent such as ocf:heartbeat:pgsql, mysql or redis',
        );
      }
    }
  }
  for (const parameters of byOwner.values()) {
    const id = output.id(`${[...parameters.values()][0]?.['name']}-notify`);
    const clone = output.cloned(id, 'notify', parameters, 'promotable');
    output.statement(`colocation ${output.id(`${id}-with-address`)} inf: ${clone}:Promoted ${resource}`);
    output.statement(
      `order ${output.id(`${id}-after-address`)} Optional: ${resource}:start ${clone}:promote symmetrical=false`,
    );
  }
}

const switchesDatabase = (notify: Parameters, checks: readonly string[]): boolean =>
  /mysql|maria|postgres|pgsql|pg_|redis|mongo|oracle|drbd|database|writable|read.?only|(?<![a-z])db(?![a-z])/i.test(
    [...Object.values(notify), ...checks].join(' '),
  );
