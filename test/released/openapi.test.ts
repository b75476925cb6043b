/** The published OpenAPI description is valid, and matches what the daemon serves. */
import { Validator } from '@seriousme/openapi-schema-validator';
import { routes } from '@systole/api';
import { Ajv2020 } from 'ajv/dist/2020.js';
import { expect, test } from 'vitest';
import { OneNode } from '../../packages/daemon/test/http/one-node.ts';
import { read } from '../support/repository.ts';
import { requests } from './sample-requests.ts';

const description = (): Record<string, unknown> =>
  JSON.parse(read('docs/reference/openapi.json')) as Record<string, unknown>;

test('the description is valid OpenAPI 3.1', async () => {
  const validator = new Validator();
  expect(await validator.validate(description())).toEqual({ valid: true });
  expect(validator.version).toBe('3.1');
});

test('the route table lists exactly the routes of the socket and the monitoring port', () => {
  const { app, consoleApp } = new OneNode();
  const served = [...app.routes, ...consoleApp.routes.filter(({ path }) => !path.startsWith('/v1/console/'))]
    .filter(({ method }) => method !== 'ALL')
    .map(({ method, path }) => `${method} ${path.replaceAll(/:(\w+)/gu, '{$1}')}`);
  const documented = Object.values(routes).map(({ method, path }) => `${method} ${path}`);
  expect(new Set(documented)).toEqual(new Set(served));
});

test('real requests and responses match their schemas', async () => {
  // Clients must tolerate new fields, but this release must describe every field that it sends.
  const closed = JSON.parse(read('docs/reference/openapi.json'), (_name, value: Record<string, unknown> | null) =>
    value?.['type'] === 'object' && 'properties' in value ? { additionalProperties: false, ...value } : value,
  ) as object;
  const ajv = new Ajv2020({ strict: false, allErrors: true }).addSchema(closed, 'api');
  const problemsOf = (pointer: string, value: unknown): readonly string[] =>
    ajv.validate(`api#${pointer}/content/application~1json/schema`, value)
      ? []
      : [`${pointer}: ${JSON.stringify(ajv.errors)}`];
  const one = new OneNode();
  const problems: string[] = [];
  for (const [method, url, body] of requests(one)) {
    if (typeof body === 'string') continue;
    const response = await one.app.request(url, {
      method,
      ...(body === undefined ? {} : { body: JSON.stringify(body) }),
    });
    const operation = `/paths/${url.replace(/\?.*/u, '').replaceAll('/', '~1')}/${method.toLowerCase()}`;
    if (response.ok && body !== undefined) problems.push(...problemsOf(`${operation}/requestBody`, body));
    problems.push(
      ...problemsOf(response.ok ? `${operation}/responses/200` : '/components/responses/Error', await response.json()),
    );
    one.run(3000);
  }
  expect(problems).toEqual([]);
});
