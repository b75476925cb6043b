/** The statements that define constraints: location, colocation, order and rsc_ticket. */
import type { Colocation, Constraint, Location, Order } from '@systole/cib';
import type { Item } from '../model/items.ts';
import { didYouMean } from '../text/suggest.ts';
import { idsOf, resourceKinds } from './candidates.ts';
import { compact } from '../model/compact.ts';
import { bracedSets, byAction, byRole, resourceList } from './resource-sets.ts';
import { ruleClause } from './rules.ts';
import { choice, clauses, map, optional, repeated, sequence } from './syntax.ts';
import {
  anyWord,
  asBoolean,
  asOneOf,
  asScore,
  asText,
  matching,
  newId,
  notAScore,
  resourceName,
  roleSetting,
  settingOf,
  usualScores,
  withColon,
  withoutScoreName,
} from './terminals.ts';

const constraintId = newId('constraint');

const itemOf = (value: Constraint): Item => ({ kind: 'constraint', id: value.id, value });

const subject = choice<Pick<Location, 'resource' | 'pattern' | 'sets'>>(
  map(resourceName({ label: 'a resource', candidates: idsOf(resourceKinds) }), (resource) => ({ resource })),
  matching({ label: 'a /pattern/' }, /^\/(.+)\/$/, (pattern) => ({ pattern })),
  map(bracedSets, (sets) => ({ sets })),
);

const discoveryModes = ['always', 'never', 'exclusive'] as const;

const discoverySetting = matching(
  settingOf('resource-discovery', discoveryModes),
  /^\$?resource-discovery=(.+)$/i,
  asOneOf('resource-discovery', discoveryModes),
);

const nodeScore = withColon({ label: 'a score and a node, as in 100: alpha', words: usualScores }, (text, input) =>
  text.includes('.') ? notAScore(text, input) : asScore(text, input),
);

type Preference = Pick<Location, 'score' | 'node' | 'role' | 'rules'>;

const preference = choice<Preference>(
  map(
    sequence(nodeScore, anyWord({ label: 'a node', candidates: idsOf(['node']) }), optional(roleSetting)),
    ([score, node, role]) => compact<Preference>({ score, node, role, rules: [] }),
  ),
  map(repeated(ruleClause, 1), (rules) => ({ rules })),
);

export const location = map(
  sequence(constraintId, subject, clauses({ roles: roleSetting, modes: discoverySetting }), preference),
  ([id, { resource, pattern, sets }, { roles, modes }, { node, score, role = roles.at(-1), rules }]) =>
    itemOf(
      compact<Location>({
        kind: 'location',
        id,
        resource,
        pattern,
        sets,
        role,
        discovery: modes.at(-1),
        node,
        score,
        rules,
      }),
    ),
);

export const colocation = map(
  sequence(
    constraintId,
    withColon({ label: 'a score, as in inf: or -100:', words: usualScores }, (text, input) =>
      asScore(withoutScoreName(text), input),
    ),
    resourceList(byRole, 2),
    optional(matching(settingOf('node-attribute'), /^node-attribute=(.+)$/i, asText)),
  ),
  ([id, score, { plain, sets }, nodeAttribute]) => {
    const [dependent, primary] = plain;
    return itemOf(
      compact<Colocation>({
        kind: 'colocation',
        id,
        score,
        dependent: dependent?.name,
        dependentRole: dependent?.role,
        dependentInstance: dependent?.instance,
        primary: primary?.name,
        primaryRole: primary?.role,
        primaryInstance: primary?.instance,
        sets,
        nodeAttribute,
      }),
    );
  },
);

const orderKinds = ['Mandatory', 'Optional', 'Serialize'] as const;

/** A score is the deprecated way to write the kind. */
const kindOrScore = withColon({ words: orderKinds.map((kind) => `${kind}:`) }, (text, input) => {
  if (/^[+-]?(?:\d+|inf|infinity)$/i.test(text)) return Number(text) === 0 ? 'Optional' : 'Mandatory';
  return (
    orderKinds.find((kind) => kind.toLowerCase() === text.toLowerCase()) ??
    input.reject(`invalid order kind "${text}"; expected ${orderKinds.join(', ')}${didYouMean(text, orderKinds)}`)
  );
});

export const order = map(
  sequence(
    constraintId,
    optional(kindOrScore),
    resourceList(byAction, 2),
    optional(matching(settingOf('symmetrical', ['true', 'false']), /^symmetrical=(.+)$/i, asBoolean)),
  ),
  ([id, orderKind, { plain, sets }, symmetrical]) => {
    const [first, then] = plain;
    return itemOf(
      compact<Order>({
        kind: 'order',
        id,
        orderKind,
        symmetrical,
        first: first?.name,
        firstAction: first?.action,
        firstInstance: first?.instance,
        then: then?.name,
        thenAction: then?.action,
        thenInstance: then?.instance,
        sets,
      }),
    );
  },
);

const lossPolicies = ['stop', 'demote', 'fence', 'freeze'] as const;

export const ticketDependency = map(
  sequence(
    constraintId,
    withColon({ label: 'the ticket and a colon, as in ticketA:' }, asText),
    resourceList(byRole, 1),
    optional(
      matching(settingOf('loss-policy', lossPolicies), /^loss-policy=(.+)$/i, asOneOf('loss-policy', lossPolicies)),
    ),
  ),
  ([id, ticket, { plain, sets }, lossPolicy]) =>
    itemOf(
      compact<Constraint>({
        kind: 'ticket',
        id,
        ticket,
        lossPolicy,
        resource: plain[0]?.name,
        role: plain[0]?.role,
        sets,
      }),
    ),
);
