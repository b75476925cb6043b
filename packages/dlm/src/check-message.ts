/** Validates lock manager messages from peers. */
import { fail, ok, type Result } from '@systole/kernel';
import { Ajv } from 'ajv';
import { Type } from 'typebox';
import { type LockMessage, lockspacesMax } from './contract.ts';

/** The kernel limits lockspace names to 64 characters. */
const name = Type.String({ minLength: 1, maxLength: 64, pattern: '^[^/\\s]+$' });
const text = Type.String({ maxLength: 256 });
const whole = Type.Integer({ minimum: 0 });
const want = Type.Union([Type.Literal('join'), Type.Literal('leave')]);
const fate = Type.Union([Type.Literal('down'), Type.Literal('left')]);
const holder = Type.Object({ boot: text, incarnation: whole, fate: Type.Optional(fate) });
const record = Type.Object({ change: whole, begun: whole, holders: Type.Record(text, holder) });

const number = Type.String({ pattern: '^[0-9]{1,20}$' });
const fileLock = { node: text, owner: text, pid: whole, start: number, end: number, isExclusive: Type.Boolean() };
const request = Type.Object({
  what: Type.Union([Type.Literal('lock'), Type.Literal('unlock'), Type.Literal('query'), Type.Literal('cancel')]),
  file: number,
  owner: text,
  pid: whole,
  start: number,
  end: number,
  isExclusive: Type.Boolean(),
  isPatient: Type.Boolean(),
  isClose: Type.Boolean(),
});
const file = Type.Object({
  file: number,
  held: Type.Array(Type.Object(fileLock)),
  waiting: Type.Array(Type.Object({ ...fileLock, id: text })),
});

const message = Type.Union([
  Type.Object({
    kind: Type.Literal('report'),
    boot: text,
    address: text,
    wants: Type.Record(text, want, { maxProperties: lockspacesMax }),
    has: Type.Array(name, { maxItems: lockspacesMax }),
    spaces: Type.Record(text, record, { maxProperties: lockspacesMax }),
    fileLocks: Type.Record(text, whole, { maxProperties: lockspacesMax }),
  }),
  Type.Object({ kind: Type.Literal('wants'), space: name, want }),
  Type.Object({ kind: Type.Literal('stopped'), space: name, change: whole, hasFileLocks: Type.Boolean() }),
  Type.Object({ kind: Type.Literal('fileLock'), space: name, id: text, request }),
  Type.Object({ kind: Type.Literal('fileTable'), space: name, count: whole, files: Type.Array(file) }),
]);

const ajv = new Ajv();

/** The schema is compiled on first use, because compiling is slow and most clusters do not use the DLM. */
export function checkLockMessage(value: unknown): Result<LockMessage, string> {
  if (ajv.validate<LockMessage>(message, value)) return ok(value);
  const [first] = ajv.errors ?? [];
  return fail(`${first?.instancePath ?? ''} ${first?.message ?? 'is not a lock manager message'}`);
}
