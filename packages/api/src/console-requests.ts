/** Schemas of the requests that the web console sends. */
import { Type } from 'typebox';
import { releaseSchema } from './service-versions.ts';
import { strictObject } from './strict-object.ts';

const name = Type.String({ minLength: 1, maxLength: 1024 });
const names = Type.Optional(Type.Array(name, { maxItems: 64 }));
const epoch = Type.Integer({ minimum: 0 });
const literals = <Word extends string>(...words: readonly Word[]) =>
  Type.Union(words.map((word) => Type.Literal(word)));

/** Drafts are typed or pasted. Anything longer should be loaded from a file with the shell. */
const draftLinesMax = 500;

const edited = { base: Type.Optional(epoch), overwrites: Type.Optional(Type.Literal(true)) };

/** In milliseconds since the Unix epoch, up to the year 9999. */
const time = Type.Integer({ minimum: 0, maximum: Date.UTC(9999, 0) });

const forced = { isForced: Type.Optional(Type.Literal(true)) };

const draft = Type.Union([
  strictObject({
    lines: Type.Array(Type.String({ maxLength: 65_536 }), { minItems: 1, maxItems: draftLinesMax }),
    ...edited,
    expected: Type.Optional(strictObject({ resource: name, node: name })),
  }),
  strictObject({ undo: epoch }),
  strictObject({ act: Type.Literal('cleanUp'), resource: name, node: Type.Optional(name) }),
  strictObject({ act: Type.Literal('testDevice'), device: name }),
  strictObject({ act: Type.Literal('fence'), node: name, action: literals('reboot', 'off', 'on') }),
  strictObject({ act: Type.Literal('confirmDown'), node: name }),
  strictObject({ whatIf: strictObject({ nodesFailed: names, nodesDown: names, nodesUp: names }) }),
  strictObject({ act: Type.Literal('forgetFencing'), node: name }),
  strictObject({ act: Type.Literal('deploy'), service: name, release: Type.Optional(releaseSchema), ...forced }),
  strictObject({ revert: epoch }),
  strictObject({
    act: Type.Literal('define'),
    service: name,
    definition: Type.Object({}),
    ...forced,
    ...edited,
  }),
  strictObject({ act: literals('remove', 'publish', 'run'), service: name, ...forced }),
  strictObject({ act: Type.Literal('backup'), service: name, isTest: Type.Optional(Type.Literal(true)), ...forced }),
  strictObject({ act: Type.Literal('restore'), service: name, at: Type.Optional(time), ...forced }),
]);

export const consoleSchemas = {
  plan: draft,
  do: strictObject({
    draft,
    shown: Type.String({ minLength: 1, maxLength: 128 }),
    again: Type.Optional(Type.Literal(true)),
    reviewedMs: Type.Optional(Type.Number()),
  }),
  outcome: strictObject({
    shown: Type.String({ minLength: 1, maxLength: 128 }),
    draft: Type.Optional(draft),
    runId: Type.Optional(name),
  }),
  signIn: Type.Union([
    strictObject({ code: Type.String({ minLength: 1, maxLength: 256 }) }),
    strictObject({ user: Type.String({ minLength: 1, maxLength: 256 }), password: Type.String({ maxLength: 1024 }) }),
    strictObject({ pass: Type.String({ minLength: 1, maxLength: 4096 }) }),
  ]),
  signOut: strictObject({ everywhere: Type.Optional(Type.Boolean()) }),
} as const;
