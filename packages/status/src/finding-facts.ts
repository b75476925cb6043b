/**
 * Facts beyond the status that findings need: who made a setting, which devices can fence a node, and which links are
 * down.
 */
import { isPlainPair, pairFencingAdvice } from '@systole/admission/lint/pair';
import { configurationViolations } from '@systole/admission/lint/rules';
import { cibSize, sizeViolation } from '@systole/admission/size';
import {
  type Cib,
  clusterOption,
  clusterRecoveryClass,
  type Configuration,
  isFenceHost,
  type ReplicaState,
  resourceIdOf,
  temporaryConstraint,
  recoveryClass,
} from '@systole/cib';
import { antiColocationsIn, needsIn } from '@systole/diagnostics/decision/dependencies';
import { type AuthorOf, authorsIn } from '@systole/diagnostics/findings/author';
import type { Leftover, FindingFacts } from '@systole/diagnostics/findings/facts';
import { epoch } from '@systole/kernel';
import type { EngineStatus } from '@systole/messaging';
import { fenceDevices } from '@systole/node';
import type { StatusSources } from './status-sources.ts';

type ConfigurationFacts = Pick<
  FindingFacts,
  | 'authorOf'
  | 'needs'
  | 'antiColocations'
  | 'devicesFor'
  | 'hasOnlyStateless'
  | 'recoveryClassOf'
  | 'pairAdvice'
  | 'isFencingEnabled'
  | 'keepsFencedOff'
  | 'leftovers'
  | 'violations'
  | 'cibSize'
>;

/** Caches the facts from the configuration until it changes or a date rule changes its meaning. */
export class ConfigurationReader {
  #records: ReplicaState['records'] | undefined;
  #facts: ConfigurationFacts | undefined;
  /** When the cache expires, in milliseconds since the Unix epoch. */
  #until = Infinity;

  read({ node, wall, timeZone }: Pick<StatusSources, 'node' | 'wall' | 'timeZone'>): ConfigurationFacts {
    const { state } = node.controller.replica;
    if (this.#facts === undefined || this.#records !== state.records || wall() >= this.#until) {
      const { devices, changeAt } = fenceDevices(state.cib, node.self, { at: epoch(wall()), timeZone });
      this.#records = state.records;
      this.#until = changeAt ?? Infinity;
      const size = sizeViolation(cibSize(state.cib), node.messageBytesMax);
      this.#facts = {
        violations: configurationViolations(state.cib.configuration).filter(({ level }) => level === 'error'),
        ...(size === undefined ? {} : { cibSize: size }),
        authorOf: remembered(authorsIn(state)),
        needs: needsIn(state.cib.configuration),
        antiColocations: antiColocationsIn(state.cib.configuration),
        devicesFor: (target) => devices.filter(({ parameters }) => isFenceHost(parameters, target)).map(({ id }) => id),
        hasOnlyStateless: clusterRecoveryClass(state.cib.configuration) === 'stateless',
        recoveryClassOf: (resource) => recoveryClass(state.cib.configuration, resource),
        ...(isPlainPair(state.cib.configuration, false)
          ? { pairAdvice: pairFencingAdvice(state.cib.configuration) }
          : {}),
        isFencingEnabled: clusterOption(state.cib.configuration, 'fencing-enabled'),
        keepsFencedOff: clusterOption(state.cib.configuration, 'fencing-action') !== 'reboot',
        leftovers: leftoversIn(state.cib.configuration),
      };
    }
    return this.#facts;
  }
}

/** Instances of a globally unique clone have their number in the attribute's name. */
export const promotionFacts = ({ configuration, status }: Cib): Pick<FindingFacts, 'hasPromotionScore'> => ({
  hasPromotionScore: (resource) =>
    [
      ...configuration.nodes.flatMap((node) => node.attributes),
      ...status.nodes.flatMap((node) => node.transientAttributes),
    ].some(({ pairs }) => pairs.some(({ name = '' }) => resourceIdOf(name) === `master-${resource}`)),
});

function remembered(authorOf: AuthorOf): AuthorOf {
  const known = new Map<string, ReturnType<AuthorOf>>();
  return (owner, setting) => {
    const key = `${setting} ${owner ?? ''}`;
    if (!known.has(key)) known.set(key, authorOf(owner, setting));
    return known.get(key);
  };
}

/** Finds the constraints left by `resource move` and `resource ban`, by their id prefixes. */
const leftoversIn = ({ constraints }: Configuration): readonly Leftover[] =>
  constraints.flatMap((constraint) => {
    const isBan = temporaryConstraint(constraint.id)?.isBan;
    if (isBan === undefined || constraint.kind !== 'location' || constraint.resource === undefined) return [];
    const { id, resource, node } = constraint;
    return [{ id, resource, ...(node === undefined ? {} : { node }), isBan }];
  });

/**
 * The links to a member that do not work in both directions. All of them can be down while the member is still reachable,
 * if each carries one direction. They are also all down just before a member is lost, and just after it has joined.
 */
export function downLinksOf(
  links: readonly Pick<EngineStatus['peers'][number]['links'][number], 'link' | 'up' | 'lastHeardMs'>[],
  silentMs: number,
): readonly { readonly link: number; readonly isOneWay?: true }[] {
  const heard = links.filter(({ lastHeardMs = Infinity }) => lastHeardMs < silentMs);
  const isCrossed = heard.length > 0 && heard.length < links.length;
  if (!isCrossed && !links.some(({ up }) => up)) return [];
  return links
    .filter(({ up }) => !up)
    .map((one) => ({ link: one.link, ...(heard.includes(one) ? { isOneWay: true } : {}) }));
}

/** For each member: the links that are down although it is reachable, and its clock skew. */
export function memberFacts(
  { peers, view }: EngineStatus,
  nameOf: (id: number) => string | undefined,
): Pick<FindingFacts, 'downLinks' | 'clocks'> {
  const members = peers.flatMap((peer) => {
    const name = nameOf(peer.node);
    return name !== undefined && view.members.some(({ node }) => node === peer.node) ? [{ ...peer, name }] : [];
  });
  return {
    downLinks: members.flatMap(({ name, links, limitMs }) =>
      downLinksOf(links, limitMs).map((link) => ({ ...link, peer: name })),
    ),
    clocks: members.flatMap(({ name, clockSkewMs }) =>
      clockSkewMs === undefined ? [] : [{ peer: name, aheadMs: clockSkewMs }],
    ),
  };
}
