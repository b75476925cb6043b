/** Where a service may have written files of its own among the published ones. */
import { type Configuration, dataNodeOf, servicesOfConfiguration } from '@systole/cib';
import { definitionOf } from '../definition/stored.ts';

export const sharesData = (configuration: Configuration, service: string): boolean =>
  servicesOfConfiguration(configuration).some(({ name }) => name === service) &&
  definitionOf(configuration, service)['shared-data'] === true;

export const keepsDataOn = (configuration: Configuration, service: string, node: string): boolean =>
  dataNodeOf(configuration, service) === node || sharesData(configuration, service);
