/** Schemas of the requests that the web console sends. */
import { Type } from 'typebox';

const strict = { additionalProperties: false } as const;
const name = Type.String({ minLength: 1, maxLength: 1024 });
const names = Type.Optional(Type.Array(name, { maxItems: 64 }));
const literals = <Word extends string>(...words: readonly Word[]) =>
  Type.Union(words.map((word) => Type.Literal(word)));

/** Drafts are typed or pasted. Anything longer should be loaded from a file with the shell. */
export const draftLinesMax = 500;

const draft = Type.Union([
  Type.Object(
    { lines: Type.Array(Type.String({ maxLength: 65_536 }), { minItems: 1, maxItems: draftLinesMax }) },
    strict,
  ),
  Type.Object({ undo: Type.Integer({ minimum: 0 }) }, strict),
  Type.Object({ act: Type.Literal('cleanUp'), resource: name, node: Type.Optional(name) }, strict),
  Type.Object({ act: Type.Literal('testDevice'), device: name }, strict),
  Type.Object({ act: Type.Literal('fence'), node: name, action: literals('reboot', 'off', 'on') }, strict),
  Type.Object({ act: Type.Literal('confirmDown'), node: name }, strict),
  Type.Object({ whatIf: Type.Object({ nodesFailed: names, nodesDown: names, nodesUp: names }, strict) }, strict),
  Type.Object({ act: Type.Literal('forgetFencing'), node: name }, strict),
]);

export const consoleSchemas = {
  plan: draft,
  do: Type.Object(
    { draft, shown: Type.String({ minLength: 1, maxLength: 128 }), again: Type.Optional(Type.Literal(true)) },
    strict,
  ),
  signIn: Type.Union([
    Type.Object({ code: Type.String({ minLength: 1, maxLength: 256 }) }, strict),
    Type.Object(
      { user: Type.String({ minLength: 1, maxLength: 256 }), password: Type.String({ maxLength: 1024 }) },
      strict,
    ),
    Type.Object({ pass: Type.String({ minLength: 1, maxLength: 4096 }) }, strict),
  ]),
  signOut: Type.Object({ everywhere: Type.Optional(Type.Boolean()) }, strict),
} as const;
