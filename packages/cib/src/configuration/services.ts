/** What an operator means by a service: a resource, the addresses that only follow it, and its replicated volume. */
import type { Configuration } from '../model/configuration.ts';
import type { Order } from '../model/constraints.ts';
import { type Resource, resourcesWithin } from '../model/resources.ts';
import { metaAttribute, unconditionalValues } from '../options/read.ts';
import { constraintPurpose } from './constraint-purpose.ts';
import { allPrimitives } from './primitives.ts';
import type { ServiceRole } from './service-marks.ts';
import { attractionsOf, isAddress, isMarkedAsMain, serviceMembers } from './service-members.ts';
import { isVolumePrimitive, type Volume, volumeOf, volumesOf } from './volumes.ts';

/** Another service that starts first. */
export interface Need {
  readonly service: string;
  /** The ID of the order constraint. */
  readonly order: string;
  /** The order is the value of `--needs`. Any other belongs to whoever wrote it. */
  readonly isSetting: boolean;
  /** The order belongs to `--with`. */
  readonly isWith?: true;
  /** It waits only for the service's volume. As the order of a `--needs`, that has no effect. */
  readonly isAfterVolume: boolean;
}

export interface ServiceParts {
  readonly name: string;
  readonly isCloned: boolean;
  /** Its resources state that they belong to it. Otherwise its parts are inferred. */
  readonly isMarked: boolean;
  /** The top-level resources, starting with the one that has the name. */
  readonly tops: readonly string[];
  /** For a clone: those of them that hold its addresses. */
  readonly addressTops: readonly string[];
  /** The top-level resources and everything in them. */
  readonly ids: readonly string[];
  /** The primitives that are neither addresses nor the volume. */
  readonly servers: readonly string[];
  /** For a clone: the resources that are colocated with it, whether or not they belong to it. */
  readonly followers: readonly string[];
  readonly addresses: readonly { readonly id: string; readonly ip: string }[];
  /** The `read-ip` of a database. It is one of `tops`, but none of `addressTops`, `followers` or `addresses`. */
  readonly readAddress?: { readonly id: string; readonly ip: string };
  readonly needs: readonly Need[];
  /** Its clone is one of `tops`. */
  readonly volume?: Volume;
}

/** An order that was edited into another form no longer has the effect of `--needs`. */
const isNeedsSetting = (order: Order, name: string, isMarked: boolean): boolean =>
  order.then === name &&
  order.orderKind === 'Mandatory' &&
  order.symmetrical === false &&
  constraintPurpose(order) !== 'with' &&
  (!isMarked || constraintPurpose(order) === 'needs');

const isReadAddress = (resource: Resource): boolean =>
  isAddress(resource) && metaAttribute(unconditionalValues(resource.meta), 'read-address');

function addressOf({ id, parameters }: Resource): ServiceParts['addresses'][number] {
  const values = unconditionalValues(parameters);
  return { id, ip: values.get('ip') ?? values.get('ipv6addr') ?? id };
}

export function servicesOfConfiguration(configuration: Configuration): readonly ServiceParts[] {
  const members = [...serviceMembers(configuration)];
  const colocatedWith = Map.groupBy(attractionsOf(configuration), ({ primary }) => primary);
  const uncloned = new Set(members.flatMap(([, tops]) => tops.flatMap(({ id, kind }) => (kind === 'clone' ? [] : id))));
  const volumeClones = new Set(volumesOf(configuration).map(({ clone }) => clone));
  const owners = new Map(
    members.flatMap(([main, tops]) => tops.flatMap(resourcesWithin).map(({ id }) => [id, main.id] as const)),
  );
  const needsOf = Map.groupBy(
    configuration.constraints.flatMap((order) => {
      if (order.kind !== 'order' || order.orderKind === 'Serialize') return [];
      const { first = '', then = '', firstAction = 'start', thenAction = firstAction } = order;
      const [service, dependent] = [owners.get(first), owners.get(then)];
      const isStart = thenAction === 'start' && (firstAction === 'start' || firstAction === 'promote');
      return isStart && service !== undefined && service !== dependent ? { dependent, service, order } : [];
    }),
    ({ dependent }) => dependent,
  );
  return members.map(([main, found]) => {
    const { id: name } = main;
    const [isCloned, isMarked] = [main.kind === 'clone', isMarkedAsMain(main)];
    const parts = found.filter((one) => one !== main);
    const tops = [main, ...parts];
    const reader = parts.find(isReadAddress);
    const primitives = allPrimitives(tops).filter(({ id }) => id !== reader?.id);
    const volumes = tops.flatMap((one) => volumeOf(one) ?? []);
    const volume = volumes.find((one) => one.name === name) ?? volumes[0];
    const colocated = isCloned ? (colocatedWith.get(name) ?? []).map(({ dependent = '' }) => dependent) : [];
    return {
      name,
      isCloned,
      isMarked,
      tops: tops.map(({ id }) => id),
      addressTops: parts.filter((one) => one !== reader && volumeOf(one) === undefined).map(({ id }) => id),
      ids: tops.flatMap(resourcesWithin).map(({ id }) => id),
      servers: primitives.filter((one) => !isAddress(one) && !isVolumePrimitive(one)).map(({ id }) => id),
      followers: [...new Set(colocated)].filter((id) => uncloned.has(id) && id !== reader?.id),
      addresses: primitives.filter(isAddress).map(addressOf),
      ...(reader && { readAddress: addressOf(reader) }),
      needs: (needsOf.get(name) ?? []).map(({ service, order }) => ({
        service,
        order: order.id,
        isSetting: isNeedsSetting(order, name, isMarked),
        ...(constraintPurpose(order) === 'with' && { isWith: true as const }),
        isAfterVolume:
          order.first !== service && order.firstAction !== 'promote' && volumeClones.has(order.first ?? ''),
      })),
      ...(volume !== undefined && { volume }),
    };
  });
}

export const serviceOfVolume = (configuration: Configuration, { clone }: Volume): ServiceParts | undefined =>
  servicesOfConfiguration(configuration).find(({ tops }) => tops.includes(clone));

/** The role of one of a service's top-level resources. */
export const roleInService = ({ name, addressTops, readAddress }: ServiceParts, top: string): ServiceRole =>
  top === name ? 'main' : addressTops.includes(top) || top === readAddress?.id ? 'address' : 'volume';
