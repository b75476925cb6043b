/** The JSON Schema of a definition, for editors and the API. `parseDefinition` remains the authority on values. */
import { type OptionKey, optionKeys, type ServiceOption, serviceOptions } from './options.ts';
import { namePatternOf } from './validation.ts';

function valueSchema(row: ServiceOption): object {
  const { kind, choices, isList } = row;
  if (kind === 'flag' || kind === 'switch') return { type: 'boolean' };
  if (kind === 'variables')
    return {
      type: 'object',
      propertyNames: { pattern: namePatternOf(row).source },
      additionalProperties: { anyOf: [{ type: 'string' }, { type: 'number' }, { type: 'boolean' }] },
    };
  if (kind === 'duration') return { anyOf: [{ type: 'string' }, { type: 'number' }] };
  const word = { type: 'string', ...(choices && { enum: choices }) };
  return isList === true || kind === 'words' ? { anyOf: [word, { type: 'array', items: word }] } : word;
}

function descriptionOf(key: OptionKey): string {
  const { help, requires, restarts } = serviceOptions[key];
  const required = requires === undefined ? '' : ` Requires ${requires.join(' or ')}.`;
  const restarted = restarts && ` A change can restart ${restarts === true ? 'the service' : 'its commands'}.`;
  return `${help.charAt(0).toUpperCase()}${help.slice(1)}.${required}${restarted ?? ''}`;
}

export const definitionSchema = {
  type: 'object',
  properties: Object.fromEntries(
    optionKeys.map((key) => [key, { description: descriptionOf(key), ...valueSchema(serviceOptions[key]) }]),
  ),
  additionalProperties: false,
} as const;
