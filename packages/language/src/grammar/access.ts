/** The statements that define access control: roles, and the users and groups that have them. */
import type { AclRole } from '@systole/cib';
import { expandPath, shortForms } from './acl-paths.ts';
import type { Item } from '../model/items.ts';
import { idsOf, resourceKinds } from './candidates.ts';
import { compact, merged } from '../model/compact.ts';
import { choice, map, repeated, sequence, type Syntax, terminal } from './syntax.ts';
import { anyWord, asId, keywords, matching, newId, optionalDescription, optionalId } from './terminals.ts';

type Permission = AclRole['permissions'][number];
type Target = Pick<Permission, 'xpath' | 'reference' | 'objectType' | 'attribute'>;

const shortName = terminal(
  {
    label: 'a target such as cib or meta:ID',
    words: shortForms.map((form) => form.replace(/:.*/, ':')),
    candidates: idsOf(resourceKinds, (id) => [`meta:${id}`]),
  },
  (text, input): Target | undefined => {
    const xpath = expandPath(text.replace(/^(\w+):$/, '$1'));
    if (xpath !== undefined) return { xpath };
    const intended = shortForms.filter((form) => form.split(':')[0] === text.split(':')[0]);
    return intended.length === 0 ? undefined : input.reject(`invalid target "${text}"; use ${intended.join(' or ')}`);
  },
);

const target = choice<Target>(
  matching({ label: 'ref:ID', words: ['ref:'] }, /^(?:ref|reference):(.+)$/s, (reference) => ({ reference })),
  matching({ label: 'xpath:PATH', words: ['xpath:'] }, /^xpath:(.+)$/s, (xpath) => ({ xpath })),
  matching({ label: 'type:NAME', words: ['type:'] }, /^(?:type|tag):(.+)$/s, (objectType) => ({ objectType })),
  matching({ words: ['attr:'] }, /^(?:attr|attribute):(.+)$/s, (attribute) => ({ attribute })),
  shortName,
);

/** A stored permission selects elements in one way, so each kind of target becomes its own permission. */
const grant = map(
  sequence(keywords('read', 'write', 'deny'), optionalId, optionalDescription, repeated(target, 1)),
  ([kind, id, description, targets], input, start) => {
    const { xpath, reference, objectType, attribute } = merged<Target>({}, targets);
    if (attribute !== undefined && objectType === undefined)
      input.reject(`attr:${attribute} requires type:NAME in the same permission`, start);
    return [{ xpath }, { reference }, { objectType, attribute }]
      .filter((fields) => Object.values(fields).some((value) => value !== undefined))
      .map((fields) => compact<Permission>({ id, kind, description, ...fields }));
  },
);

export const aclRole = map(
  sequence(newId('role'), optionalDescription, repeated(grant, 1)),
  ([id, description, grants]): Item => ({
    kind: 'aclRole',
    id,
    value: compact<AclRole>({ id, description, permissions: grants.flat() }),
  }),
);

export const aclSubject = (kind: 'aclTarget' | 'aclGroup', what: string): Syntax<Item> =>
  map(
    sequence(newId(what), repeated(terminal({ label: 'one or more roles', candidates: idsOf(['aclRole']) }, asId), 1)),
    ([id, roles]) => ({ kind, id, value: { id, roles } }),
  );

export const obsoleteUser = map(repeated(anyWord({})), (_, input, start) =>
  input.reject(
    'the "user" statement is no longer supported; define a role with role ID read|write|deny …, then assign it with acl_target USER ROLE',
    start,
  ),
);
