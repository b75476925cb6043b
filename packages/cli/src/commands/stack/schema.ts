/** The JSON Schema of a stack file, for editors. `npm run docs` writes it to the manual, which the packages install. */
import { databaseKinds, type DatabaseName, databaseNames, hasOption } from '@systole/services/databases/kinds';
import { alertKeys, eventKinds } from '@systole/services/definition/alerts';
import { fits, optionKeys, serviceOptions } from '@systole/services/definition/options';
import { definitionSchema } from '@systole/services/definition/schema';
import { serviceNamePattern } from '@systole/services/definition/validation';
import { nestedKeys } from './database-entry.ts';
import { singularKeys } from './file.ts';

export const installedSchema = '/usr/share/doc/systole/docs/reference/stack.schema.json';

const databaseSchema = (kind: DatabaseName): object => ({
  description: `A ${databaseKinds[kind].title} primary with standbys.`,
  type: ['object', 'null'],
  properties: {
    ...Object.fromEntries(nestedKeys(kind).map((key) => [key, definitionSchema.properties[key]])),
    ...(hasOption(kind, 'tls') && { 'no-tls': { description: 'The opposite of tls.', type: 'boolean' } }),
  },
  additionalProperties: false,
});

const keysBeside = (database: DatabaseName): readonly string[] =>
  optionKeys.filter((key) => key !== 'database' && serviceOptions[key].isNested !== true && fits({ database }, key));

/** One object for all entries, because editors explain its errors better than those of alternatives. */
const entrySchema = {
  ...definitionSchema,
  properties: {
    ...definitionSchema.properties,
    ...Object.fromEntries(
      [...singularKeys].map(([singular, plural]) => [singular, definitionSchema.properties[plural]]),
    ),
    ...Object.fromEntries(databaseNames.map((kind) => [kind, databaseSchema(kind)])),
  },
  dependentSchemas: Object.fromEntries(
    databaseNames.map((kind) => [kind, { required: ['ip'], propertyNames: { enum: [kind, ...keysBeside(kind)] } }]),
  ),
};

const oneOrMany = (items: object): object => ({ anyOf: [items, { type: 'array', items }] });
const byName = { type: 'object', additionalProperties: { type: ['string', 'number', 'boolean'] } };

const alertSchema = {
  type: 'object',
  required: ['agent'],
  properties: {
    agent: { description: alertKeys.agent, type: 'string' },
    to: { description: alertKeys.to, ...oneOrMany({ type: 'string' }) },
    select: { description: alertKeys.select, ...oneOrMany({ enum: eventKinds }) },
    attributes: { description: alertKeys.attributes, ...byName },
    meta: { description: alertKeys.meta, ...byName },
  },
  additionalProperties: false,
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
    alerts: {
      description: 'The alerts of the cluster, by name. Without this key, they are left alone.',
      type: 'object',
      propertyNames: { pattern: serviceNamePattern.source },
      additionalProperties: alertSchema,
    },
  },
  additionalProperties: false,
};
