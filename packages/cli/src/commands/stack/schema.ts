/** The JSON Schema of a stack file, for editors. `npm run docs` writes it to the manual, which the packages install. */
import { definitionSchema } from '@systole/services/definition/schema';
import { serviceNamePattern } from '@systole/services/definition/validation';
import { addressKeys, type DatabaseKind, databaseKinds, setupKeys } from './databases.ts';

export const installedSchema = '/usr/share/doc/systole/docs/reference/stack.schema.json';

const text = { type: 'string' };
const types = { flag: { type: 'boolean' }, text, list: { anyOf: [text, { type: 'array', items: text }] } };

const setupSchema = (kind: DatabaseKind): object => ({
  description: kind.summary,
  type: ['object', 'null'],
  properties: Object.fromEntries(
    setupKeys(kind).map(({ key, type, help }) => [key, { description: help, ...types[type] }]),
  ),
  additionalProperties: false,
});

const kinds = Object.entries(databaseKinds);

/** One object for all entries, because editors explain its errors better than those of alternatives. */
const entrySchema = {
  ...definitionSchema,
  properties: {
    ...definitionSchema.properties,
    ...Object.fromEntries(kinds.map(([key, kind]) => [key, setupSchema(kind)])),
  },
  dependentSchemas: Object.fromEntries(
    kinds.map(([key]) => [key, { required: ['ip'], propertyNames: { enum: [key, ...addressKeys] } }]),
  ),
};

export const stackSchema = {
  $schema: 'https://json-schema.org/draft/2020-12/schema',
  title: 'Systole stack file',
  type: 'object',
  required: ['services'],
  properties: {
    services: {
      description: 'The services of the cluster, by name.',
      type: 'object',
      propertyNames: { pattern: serviceNamePattern.source },
      additionalProperties: entrySchema,
    },
  },
  additionalProperties: false,
};
