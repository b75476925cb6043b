/** Gives a service the addresses that it should have. Several addresses of a clone form a group, so that they stay on one node. */
import { type Configuration, isUnmarkedAddressGroup, type Primitive, serviceMarkOf, withPurpose } from '@systole/cib';
import { sh, SystoleError } from '@systole/kernel';
import type { Draft } from '@systole/language/draft/draft';
import { readValue, withValue } from '@systole/language/model/values';
import { printItems } from '@systole/language/print/print';
import { serviceNamed } from '../parts.ts';
import { assign, changeMembers, edited, freeId, groupOf, primitiveFrom, putPrimitive } from './draft-edits.ts';
import { redirectNeeds } from './edit-needs.ts';
import { mark } from './marks.ts';
import { definitionOf } from './recipe.ts';
import { isSameIp } from './request.ts';
import { type Address, layoutOf, metaOf, parameterOf, type Settings } from './settings.ts';

/** As in the `hot-standby` recipe. */
const followerScore = 1000;

const hasIpParameter = (primitive: Primitive): boolean => parameterOf(primitive, 'ip') !== undefined;

/**
 * An address of a clone is never replaced in place, so that the new one can be added before the old one is removed. Any other
 * service restarts with its address anyway.
 */
export function withAddresses(configuration: Configuration, name: string, settings: Settings): Configuration {
  const service = serviceNamed(configuration, name);
  const { addresses: current, containers } = layoutOf(configuration, service);
  const wantedAs = (index: number): Address | undefined =>
    settings.addresses.find(({ ip }) => isSameIp(ip, service.addresses[index]?.ip ?? ''));
  const added = settings.addresses.filter(({ ip }) => !service.addresses.some((one) => isSameIp(one.ip, ip)));
  const dropped = current.filter((_, index) => wantedAs(index) === undefined);
  if (settings.addresses.length === 0 && service.servers.length === 0)
    throw new SystoleError(
      'refused',
      `${name} is only an address; to delete it, run: ${sh`systole service remove ${name}`}`,
    );
  if (
    service.isCloned &&
    current.length === 0 &&
    added.length > 0 &&
    metaOf(containers.at(-1), 'hot-standby') === undefined
  )
    throw new SystoleError(
      'refused',
      `${name} is a clone without hot-standby=true, so an address could not follow its health check`,
    );
  return edited(configuration, (draft) => {
    for (const [index, { id }] of current.entries()) {
      const prefix = wantedAs(index)?.prefix;
      if (prefix !== undefined) assign(draft, id, 'parameters', 'cidr_netmask', String(prefix));
    }
    const reusable = service.isCloned ? [] : dropped.filter(hasIpParameter);
    const ids = current.map(({ id }) => id);
    for (const [index, address] of added.entries()) {
      let id = reusable[index]?.id;
      if (id === undefined) {
        id = freeId(draft, `${name}-ip`);
        putPrimitive(draft, primitiveFrom(statementFor(name, settings, address, current.find(hasIpParameter)), id));
        if (service.isCloned) follow(draft, name, id, ids.at(-1));
        else insert(draft, name, id, ids.at(-1));
        ids.push(id);
      }
      assign(draft, id, 'parameters', 'ip', address.ip);
      if (address.ip.includes(':')) assign(draft, id, 'parameters', 'preferred_lft', '0');
      assign(draft, id, 'parameters', 'cidr_netmask', address.prefix?.toString());
    }
    if (settings.addresses.length === 0) redirectNeeds(draft, configuration, service);
    for (const { id } of dropped.filter((one) => !reusable.slice(0, added.length).includes(one))) drop(draft, name, id);
  });
}

/** A new address is a copy of an existing one, so that manual edits apply to it too. */
function statementFor(name: string, settings: Settings, address: Address, model: Primitive | undefined): string {
  if (model !== undefined) return printItems([{ kind: 'primitive', id: model.id, value: model }]);
  const text = definitionOf(name, settings, { program: { kind: 'unit', value: name }, nodes: [] }, address);
  return text.split('\n').find((line) => line.includes(' ocf:systole:vip ')) ?? '';
}

/** The first address starts before the servers, which may bind to it. */
const insert = (draft: Draft, name: string, id: string, previous = ''): void =>
  changeMembers(draft, name, (members) => members.toSpliced(members.indexOf(previous) + 1, 0, id));

function follow(draft: Draft, name: string, id: string, previous: string | undefined): void {
  mark(draft, id, name, 'address');
  if (previous === undefined) {
    const value = {
      kind: 'colocation',
      id: freeId(draft, `${id}-with-${name}`),
      score: followerScore,
      dependent: id,
      primary: name,
    } as const;
    draft.update({ kind: 'constraint', id: value.id, value: withPurpose(value, 'address') });
    return;
  }
  const container = draft.containerOf(previous);
  if (container !== undefined) return insert(draft, container.id, id, previous);
  // The group takes over the constraints of its first member.
  const allowance = readValue(draft.need(previous), 'meta', 'allow-duplicates');
  const group = groupOf(freeId(draft, `${name}-ips`), [previous, id]);
  draft.add(withValue(group, 'meta', 'allow-duplicates', allowance));
  mark(draft, group.id, name, 'address');
}

function drop(draft: Draft, name: string, id: string): void {
  const container = draft.containerOf(id);
  // The remaining address takes over the constraints of the group. A group that the operator has written stays.
  const dissolves =
    container?.kind === 'group' &&
    container.value.members.length === 2 &&
    (serviceMarkOf(container.value)?.role === 'address' || isUnmarkedAddressGroup(container.id, name));
  draft.remove([id]);
  if (dissolves) draft.remove([container.id]);
}
