/** Warns about marks that contradict the service to which a resource belongs, and about orders of `--needs` that have no effect. */
import {
  type Configuration,
  hasServiceMark,
  type Resource,
  resourcesWithin,
  roleInService,
  serviceMarkOf,
  serviceMetaName,
  type ServiceParts,
  serviceRoleMetaName,
  servicesOfConfiguration,
} from '@systole/cib';
import { sh } from '@systole/kernel';
import type { Finding } from './finding.ts';
import { warning } from './violation.ts';

export function serviceHazards(configuration: Configuration): readonly Finding[] {
  const services = servicesOfConfiguration(configuration);
  const owners = new Map(services.flatMap((service) => service.ids.map((id) => [id, service] as const)));
  return [
    ...configuration.resources.flatMap((top) =>
      resourcesWithin(top).flatMap((one) => wrongMark(one, top, owners.get(one.id))),
    ),
    ...(hasServiceMark(configuration.resourceDefaults)
      ? [
          {
            code: 'service.markInDefaults',
            level: 'warning',
            text: `rsc_defaults: ${serviceMetaName} and ${serviceRoleMetaName} have no effect, because they are not inherited`,
            advice: 'remove them',
          } as const,
        ]
      : []),
    ...services.flatMap(ineffectiveNeeds),
  ];
}

function wrongMark(resource: Resource, top: Resource, service: ServiceParts | undefined): readonly Finding[] {
  const mark = serviceMarkOf(resource);
  if (mark === undefined) return [];
  const { id } = resource;
  const role = service && roleInService(service, top.id);
  if (service !== undefined && mark.service === service.name && mark.role === role) return [];
  const written = `${serviceMetaName}=${mark.service ?? ''} ${serviceRoleMetaName}=${mark.role ?? ''}`;
  const actual =
    service === undefined
      ? 'belongs to no service'
      : service.name === id
        ? 'is a service of its own'
        : `belongs to ${service.name}${role === 'main' ? '' : `, as its ${role}`}`;
  const edit = sh`systole configure edit ${id}`;
  const isDetached = service?.name === top.id && mark.role !== 'main' && mark.service !== undefined;
  return [
    warning(
      ['service.wrongMark', id, written],
      `${id} is marked with ${written}, but ${actual}`,
      `${isDetached ? `if it belongs to ${mark.service}, restore the colocation of the two; otherwise ` : ''}correct or remove both meta attributes: ${edit}`,
    ),
  ];
}

function ineffectiveNeeds({ name, needs }: ServiceParts): readonly Finding[] {
  const settings = needs.filter(({ isSetting }) => isSetting);
  const options = [...new Set(settings.map(({ service }) => sh`--needs ${service}`))].join(' ');
  return settings
    .filter(({ isAfterVolume }) => isAfterVolume)
    .map(({ service, order }) =>
      warning(
        ['service.ineffectiveNeed', order, service],
        `${name} can start while ${service} is down, because the order ${order} waits only for its volume`,
        `${sh`systole service set ${name}`} ${options}`,
      ),
    );
}
