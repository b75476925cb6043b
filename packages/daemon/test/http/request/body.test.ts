/** No request body can block the main thread. */
import { requestDepthMax, requestLimits, type Route, routes } from '@systole/api';
import { ok } from '@systole/kernel';
import * as fc from 'fast-check';
import { expect, test, vi } from 'vitest';
import { trialMsMax, untriedMax } from '../../../src/http/request/body.ts';
import { JsonCounter } from '../../../src/http/request/value-counters.ts';
import { OneNode } from '../one-node.ts';

const post = async ({ app }: OneNode, path: string, body: string): Promise<string> =>
  await (await app.request(path, { method: 'POST', body })).text();

const withBody = Object.values<Route>(routes).filter(({ request }) => request !== undefined);

test.for(withBody)('$path refuses a body beyond its limit without parsing it', async ({ path, limit = 'command' }) => {
  const one = new OneNode();
  const { bytes, values } = requestLimits[limit];
  const headers = { 'content-length': String(bytes + 1) };
  const announced = await one.app.request(path, { method: 'POST', body: '{}', headers });
  expect(await announced.text()).toMatch(/exceeds the limit of [\d.]+ [KM]iB for/u);
  // Neither is valid JSON.
  expect(await post(one, path, `[${','.repeat(values)}`)).toContain(`exceeds the limit of ${values} values`);
  expect(await post(one, path, '['.repeat(requestDepthMax + 1))).toContain('nested levels');
});

test('a body of unknown length is refused when it passes the limit', async () => {
  const body = ' '.repeat(requestLimits.command.bytes + 1);
  expect(await post(new OneNode(), routes.cleanUp.path, body)).toContain('exceeds the limit of 64');
});

test("a tool's refusal has the format that its helper script prints", async () => {
  const body = '<'.repeat(requestLimits.configuration.values + 1);
  expect(await post(new OneNode(), routes.runTool.path, body)).toMatch(/^e the request exceeds .*\nx 64\n$/u);
});

test('the count of values does not depend on strings, or on how the body is split', async () => {
  const valuesOf = (value: unknown): number =>
    typeof value !== 'object' || value === null
      ? 0
      : Object.values(value).reduce<number>((sum, one) => sum + valuesOf(one), Math.max(1, Object.keys(value).length));
  const text = fc.string({ unit: fc.constantFrom('"', '\\', ',', '[', '{', '}', 'é') });
  await fc.assert(
    fc.property(fc.tuple(text, fc.jsonValue(), text), fc.nat(), (value, split) => {
      const [bytes, counter] = [Buffer.from(JSON.stringify(value)), new JsonCounter()];
      counter.add(bytes.subarray(0, split % bytes.length));
      counter.add(bytes.subarray(split % bytes.length));
      expect(counter.values).toBe(valuesOf(value));
    }),
    { seed: 1 },
  );
});

const names = Array.from({ length: untriedMax.values / 3 }, (_, index) => `x-${index}`);
const pairs = names.map((name) => ({ id: name, name, value: '1' }));
const xml = `<cluster_property_set id="many">${names.map((name) => `<nvpair id="${name}" name="${name}" value="1"/>`).join('')}</cluster_property_set>`;

const largeRequests = {
  JSON: (one: OneNode) => {
    const configuration = { ...one.node.cib.configuration, options: [{ id: 'many', pairs }] };
    return post(one, routes.replaceConfiguration.path, JSON.stringify({ configuration }));
  },
  XML: (one: OneNode) => {
    const words = ['cibadmin', '', '--create', '--scope', 'crm_config', '--xml-text', xml];
    return post(one, routes.runTool.path, words.map((word) => `${word.length}:${word},`).join(''));
  },
};

test.for(Object.entries(largeRequests))('large %s is applied only if its trial was quick', async ([, send]) => {
  const one = new OneNode();
  const isApplied = (): boolean => one.node.cib.configuration.options.some(({ id }) => id === 'many');
  const { tryRequest } = one.backend.answers;
  const trial = vi.spyOn(one.backend.answers, 'tryRequest');
  trial.mockResolvedValueOnce(ok({ cpuMs: trialMsMax + 1 }));
  expect(await send(one)).toContain('would block the daemon');
  trial.mockResolvedValueOnce({ ok: false, code: 'timedOut', message: '' });
  expect(await send(one)).toContain('would block the daemon');
  expect(isApplied()).toBe(false);

  trial.mockImplementationOnce(async (...args) => {
    const outcome = await tryRequest(...args);
    expect(isApplied()).toBe(false);
    return outcome.ok ? ok({ ...outcome.value, cpuMs: 0 }) : outcome;
  });
  await send(one);
  expect(isApplied()).toBe(true);
});

test('a large body that is malformed is refused by its trial, in a short message', async () => {
  const one = new OneNode();
  const trial = vi.spyOn(one.backend.answers, 'tryRequest');
  const edits = Array.from({ length: untriedMax.values }, () => ({}));
  const answer = await post(one, routes.changeConfiguration.path, JSON.stringify({ change: { edits } }));
  expect(trial).toHaveResolvedWith(ok(expect.objectContaining({ problem: expect.stringContaining('required') })));
  expect(answer.length).toBeLessThan(5000);
});
