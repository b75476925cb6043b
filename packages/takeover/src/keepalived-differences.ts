/** Compares what Systole would do on each node with what keepalived has done, before and after the switch. */
import type { KeepalivedFacts, NetworkState, RehearsedResource } from '@systole/api';
import { type Cib, policyInput } from '@systole/cib';
import { canonicalIp } from '@systole/kernel';
import { schedule } from '@systole/pe';
import {
  heldAddresses,
  instancesOf,
  type KeepalivedNodes,
  managedAddresses,
  type NodeResource,
  resourcesOn,
  withHolds,
} from './keepalived.ts';

export interface Difference {
  /** Identifies the address, route, check or real server across comparisons. */
  readonly subject: string;
  readonly text: string;
  /** A check fails that has passed under keepalived. */
  readonly isFailedCheck?: boolean;
}

/** The primitives below `roots` that would run on the node in keepalived's place, and that can be rehearsed. */
export function rehearsedOn(
  cib: Cib,
  roots: readonly string[],
  node: string,
  facts: KeepalivedFacts,
  now: number,
): readonly NodeResource[] {
  const { places } = schedule(policyInput({ ...cib, configuration: withHolds(cib.configuration, []) }, 'recorded'), {
    now,
    timeZone: 'UTC',
  }).placement;
  const placed = new Set(places.flatMap((place) => (place?.node?.name === node ? place.instance.configId : [])));
  const held = new Set(heldAddresses(instancesOf(facts)).map(canonicalIp));
  return resourcesOn(cib, node, now).filter((resource) => {
    const { id, root, agent, parameters } = resource;
    if (agent === 'vip') return [...managedAddresses([resource]).keys()].some((ip) => held.has(ip));
    if (agent === 'ipvs') return placed.has(id);
    // keepalived has no verdict on a timer, and the kernel's is the only one on a link.
    return (
      agent === 'check' &&
      roots.includes(root) &&
      placed.has(id) &&
      !parameters.has('up-delay') &&
      !parameters.has('link')
    );
  });
}

/** `resources` are those of `rehearsedOn`, and `facts` have the result of their rehearsal. */
export function differencesOn(
  node: string,
  resources: readonly NodeResource[],
  facts: KeepalivedFacts,
): readonly Difference[] {
  const { kernel, rehearsed = [] } = facts;
  if (kernel === undefined) return [];
  const failed = rehearsed.filter(({ problem }) => problem !== undefined);
  const found =
    failed.length > 0
      ? failed.map(({ id, problem }) => ({ subject: id, text: `${id} cannot be rehearsed: ${problem}` }))
      : [
          ...addressDifferences(resources, facts, kernel),
          ...listDifferences(
            'route',
            kernel.routes,
            rehearsed.flatMap(({ routes = [] }) => routes),
          ),
          ...listDifferences(
            'rule',
            kernel.rules,
            rehearsed.flatMap(({ rules = [] }) => rules),
          ),
          ...tableDifferences(kernel.table, rehearsed, facts.running?.hasVirtualServers === true),
          ...rehearsed.flatMap((one) => checkDifferences(one, facts)),
        ];
  return found.map((one) => ({ ...one, subject: `${node} ${one.subject}`, text: `${node}: ${one.text}` }));
}

function addressDifferences(
  resources: readonly NodeResource[],
  facts: KeepalivedFacts,
  { addresses }: NetworkState,
): readonly Difference[] {
  const known = new Set(instancesOf(facts).flatMap((instance) => instance.addresses.map(({ ip }) => canonicalIp(ip))));
  return [...managedAddresses(resources)].flatMap(([ip, { nic, prefix }]) => {
    const present = addresses.find((one) => canonicalIp(one.ip) === ip && (nic === '' || one.nic === nic));
    if (present === undefined)
      return {
        subject: ip,
        text: `Systole would add ${ip}, which keepalived ${known.has(ip) ? 'has not added' : 'does not manage'}`,
      };
    if (present.prefix === prefix) return [];
    return {
      subject: ip,
      text: `keepalived has added ${ip}/${present.prefix}, but the configuration has the prefix /${prefix}`,
    };
  });
}

const listDifferences = (
  kind: string,
  actual: readonly string[],
  predicted: readonly string[],
): readonly Difference[] => [
  ...[...new Set(actual).difference(new Set(predicted))].map((subject) => ({
    subject,
    text: `keepalived has added the ${kind} "${subject}", but Systole would not`,
  })),
  ...[...new Set(predicted).difference(new Set(actual))].map((subject) => ({
    subject,
    text: `Systole would add the ${kind} "${subject}", but keepalived has not`,
  })),
];

/** Maps each service and real server of `ipvsadm -S -n`, such as `-t 10.0.0.100:80 -r 10.0.0.21:80`, to its options. */
const entriesOf = (table: readonly string[]): ReadonlyMap<string, string> =>
  new Map(
    table.map((line) => {
      const [, name = line, options = ''] = /^-[Aa] (\S+ \S+(?: -6)?(?: -r \S+)?) ?(.*)$/u.exec(line) ?? [];
      return [name, options.trim()];
    }),
  );

const serviceOf = (entry: string): string => entry.replace(/ -r .*/u, '');
const getsTraffic = (options: string | undefined): boolean => options !== undefined && / -w [1-9]/u.test(options);

const describeEntry = (entry: string): string =>
  entry.includes(' -r ') ? entry.replace(/(.*) -r (.*)/u, 'the real server $2 of $1') : `the IPVS service ${entry}`;

/** @param ownsAll Whether services that no ruleset has are keepalived's. Otherwise they belong to another program. */
function tableDifferences(
  table: readonly string[],
  rehearsed: readonly RehearsedResource[],
  ownsAll: boolean,
): readonly Difference[] {
  const [actual, predicted] = [entriesOf(table), entriesOf(rehearsed.flatMap((one) => one.table ?? []))];
  const failures = new Map(
    rehearsed.flatMap((one) => one.failures ?? []).map(({ server, reason }) => [server, reason]),
  );
  const refused = rehearsed.flatMap((one) => one.refused ?? []);
  return [...new Set([...actual.keys(), ...predicted.keys()])].flatMap((subject): readonly Difference[] => {
    const [has, would, service] = [actual.get(subject), predicted.get(subject), serviceOf(subject)];
    // A service that one side lacks is reported once, and not for each of its servers.
    const isCommon = actual.has(service) && predicted.has(service);
    if (has === would || (!isCommon && subject !== service)) return [];
    const name = describeEntry(subject);
    const failure = failures.get(subject);
    if (failure !== undefined && getsTraffic(has))
      return [{ subject, isFailedCheck: true, text: `keepalived uses ${name}, but Systole's check fails: ${failure}` }];
    if (has === undefined) return [{ subject, text: `Systole would add ${name}, but keepalived has not` }];
    if (would !== undefined) return [{ subject, text: `${name} has "${has}", but Systole would set "${would}"` }];
    const refusal = refused.find((text) => text.includes(` ${subject} `));
    if (refusal === undefined && !isCommon && !ownsAll) return [];
    return [{ subject, text: `keepalived has added ${name}, but ${refusal ?? 'Systole would not'}` }];
  });
}

const comparable = (name: string): string => name.replaceAll(/[^\w.-]+/gu, '-');

function checkDifferences({ id, verdict }: RehearsedResource, facts: KeepalivedFacts): readonly Difference[] {
  const { checks } = facts.running ?? facts.saved ?? {};
  if (verdict === undefined || checks === undefined) return [];
  // The import may have added a prefix or a number to make the id valid and unique.
  const names = [id, id.replace(/-\d+$/u, '')].flatMap((name) => [name, name.replace(/^check-/u, '')]);
  const [own] = names.flatMap((name) => checks.filter((check) => comparable(check.name) === name));
  if (verdict.ok === (own?.isPassing ?? true)) return [];
  if (verdict.ok) return [{ subject: id, text: `the check ${id} fails for keepalived, but passes for Systole` }];
  const before = own === undefined ? 'is not run by keepalived' : 'passes for keepalived';
  return [
    { subject: id, isFailedCheck: true, text: `the check ${id} ${before}, but fails without it: ${verdict.reason}` },
  ];
}

/** The addresses and real servers that were in service under keepalived, and are not any more. */
export function losses(before: KeepalivedNodes, after: KeepalivedNodes): readonly Difference[] {
  const present = (nodes: KeepalivedNodes): ReadonlySet<string> =>
    new Set(
      [...nodes.values()].flatMap(
        ({ kernel }) => kernel?.addresses.filter(({ nic }) => nic !== 'lo').map(({ ip }) => canonicalIp(ip)) ?? [],
      ),
    );
  const held = new Set([...before.values()].flatMap((facts) => heldAddresses(instancesOf(facts)).map(canonicalIp)));
  const addresses = [...held.intersection(present(before)).difference(present(after))];
  const servers = [...before].flatMap(([node, { kernel }]) => {
    const [earlier, current] = [entriesOf(kernel?.table ?? []), entriesOf(after.get(node)?.kernel?.table ?? [])];
    const managed = new Set(before.get(node)?.rehearsed?.flatMap(({ table = [] }) => [...entriesOf(table).keys()]));
    return [...earlier]
      .filter(([entry, options]) => managed.has(entry) && getsTraffic(options) && !getsTraffic(current.get(entry)))
      .map(([entry]) => ({
        subject: `${node} ${entry}`,
        text: `${node}: ${describeEntry(entry)} gets no traffic any more`,
      }));
  });
  return [...addresses.map((ip) => ({ subject: ip, text: `no node has the address ${ip} any more` })), ...servers];
}
