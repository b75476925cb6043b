/** The meta attributes with which a resource states its service and its role in it. */
import type { AttributeSet } from '../model/attributes.ts';
import type { Resource } from '../model/resources.ts';
import { metaAttribute, unconditionalValues } from '../options/read.ts';

/** The prefix leaves names such as `service` to the operator. */
export const serviceMetaName = 'systole-service';
export const serviceRoleMetaName = 'systole-role';
/** On the main resource: the options of the service. On a program: the defaults that were found on the nodes. */
export const serviceDefinitionMetaName = 'systole-definition';
export const serviceDefaultsMetaName = 'systole-defaults';
/** On a program: the nodes that were down when it was last changed, separated by spaces. */
export const uncheckedNodesMetaName = 'systole-unchecked';

/** `main` is the resource that has the service's name, and contains its programs. */
export type ServiceRole = 'main' | 'address' | 'volume';

export interface ServiceMark {
  readonly service: string | undefined;
  readonly role: ServiceRole | undefined;
}

export const hasServiceMark = (sets: readonly AttributeSet[]): boolean =>
  sets.some(({ pairs }) => pairs.some(({ name }) => name === serviceMetaName || name === serviceRoleMetaName));

/** Only the resource's own values count. Those of defaults, templates, shared sets and rules would apply to strangers too. */
export function serviceMarkOf({ meta }: Pick<Resource, 'meta'>): ServiceMark | undefined {
  if (!hasServiceMark(meta)) return undefined;
  const values = unconditionalValues(meta);
  return { service: values.get(serviceMetaName), role: metaAttribute(values, serviceRoleMetaName) };
}
