/**
 * Builds the instances of a configured resource. Returns undefined for a template, and for an invalid resource after
 * reporting it.
 */
import type { Resource } from '@systole/cib';
import { buildClone, buildGroup, buildPrimitive } from './instances.ts';
import { buildBundle } from './bundle.ts';
import type { DraftInstance, Reader } from './reader.ts';

export function build(reader: Reader, resource: Resource): DraftInstance | undefined {
  switch (resource.kind) {
    case 'template':
      return undefined;
    case 'primitive':
      return buildPrimitive(reader, resource, undefined, undefined);
    case 'group':
      return buildGroup(reader, resource, undefined, undefined);
    case 'clone':
      return buildClone(reader, resource, undefined);
    case 'bundle':
      return buildBundle(reader, resource);
  }
}
