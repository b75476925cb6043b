/** The inputs that users and their programs write: the configuration file, the CIB and requests. */
import { requestSchemas } from '@systole/api';
import { cib } from '../../packages/cib/src/schema/cib.ts';
import { named } from '../../packages/cib/src/schema/values.ts';
import { configurationSchema } from '../../packages/daemon/src/configuration/configuration-schema.ts';
import { test } from 'vitest';
import { expectKept } from './compare.ts';
import { acceptedFields } from './fields.ts';

const isInput = true;

test('the configuration file keeps its fields', () => {
  expectKept('node-file', acceptedFields(configurationSchema), '/etc/systole/systole.yaml of every node', { isInput });
});

test('requests keep their fields', () => {
  // A new request type is optional, because no client has to send it.
  const requests = Object.entries(requestSchemas).map(
    ([name, schema]) => [`${name}?`, acceptedFields(schema)] as const,
  );
  expectKept('requests', Object.fromEntries(requests), 'programs that use the HTTP interface', { isInput });
});

test('the CIB keeps its fields', () => {
  const parts = named.map((schema) => [(schema as { $id?: string }).$id ?? '', acceptedFields(schema)] as const);
  const now = { cib: acceptedFields(cib), ...Object.fromEntries(parts) };
  expectKept('cib', now, 'CIBs on disk, and nodes of the release before', { isInput });
});
