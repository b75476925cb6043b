/** Key rotation messages, delivered in total order. Plain JSON; keys are wrapped (`key-wrap.ts`). */
import type { RingReport, Rotation } from './key-ring.ts';

export type KeyMessage =
  /**
   * Add this key to the accepted keys. Sent again if a member missed it, or if the set of excluded nodes has changed.
   */
  | {
      readonly type: 'add';
      readonly rotation: Rotation;
      /** Id of the key that wraps the new one. */
      readonly under: number;
      /** The wrapped key, in hexadecimal. */
      readonly sealed: string;
    }
  /** All nodes have finished the previous stage: make the new key primary, or remove the old keys. */
  | { readonly type: 'advance'; readonly rotation: Rotation; readonly stage: 'primary' | 'remove' }
  /** The sender's stored key ring, without key material. */
  | { readonly type: 'ring'; readonly ring: RingReport };

/** Maximum length of a list in a message. A cluster has at most 32 nodes, and a ring never has more keys than that. */
const listMax = 32;

/** Validates a message, and returns undefined if it is malformed. The sender may be faulty or run a newer release. */
export function readKeyMessage(message: unknown): KeyMessage | undefined {
  if (!isRecord(message)) return undefined;
  switch (message['type']) {
    case 'add':
      return isRotation(message['rotation']) && isId(message['under']) && isHex(message['sealed'], 128)
        ? (message as unknown as KeyMessage)
        : undefined;
    case 'advance':
      return isRotation(message['rotation']) && (message['stage'] === 'primary' || message['stage'] === 'remove')
        ? (message as unknown as KeyMessage)
        : undefined;
    case 'ring':
      return isRing(message['ring']) ? (message as unknown as KeyMessage) : undefined;
    default:
      return undefined;
  }
}

const isRecord = (value: unknown): value is Readonly<Record<string, unknown>> =>
  typeof value === 'object' && value !== null && !Array.isArray(value);

const isId = (value: unknown): boolean => Number.isInteger(value) && Number(value) >= 0 && Number(value) < 65_536;

const isHex = (value: unknown, digits: number): boolean =>
  typeof value === 'string' && value.length === digits && /^[0-9a-f]*$/.test(value);

const isList = (value: unknown, isElement: (element: unknown) => boolean): boolean =>
  Array.isArray(value) && value.length <= listMax && value.every(isElement);

const isRotation = (value: unknown): boolean =>
  isRecord(value) &&
  isId(value['to']) &&
  isHex(value['print'], 8) &&
  Number.isSafeInteger(value['number']) &&
  isList(value['without'], (node) => typeof node === 'string' && node.length <= 64);

const isRing = (value: unknown): boolean =>
  isRecord(value) &&
  isId(value['primary']) &&
  isList(value['keys'], (key) => isRecord(key) && isId(key['id']) && isHex(key['print'], 8)) &&
  (value['rotation'] === undefined || isRotation(value['rotation']));
