/** Hash functions: the CIB digest, for checking that two members have the same copy, and MD5 for parameter digests. */
import { createHash, hash } from 'node:crypto';
import { byCodeUnit } from '@systole/kernel';
import type { Cib } from '../model/cib.ts';
import type { Json } from './edit.ts';

/**
 * The first 16 hexadecimal digits of the SHA-256 of the version, configuration and status. Independent of field order.
 */
export function cibDigest(cib: Cib): string {
  const content = { version: cib.version, configuration: cib.configuration, status: cib.status };
  return createHash('sha256')
    .update(canonical(content as unknown as Json))
    .digest('hex')
    .slice(0, 16);
}

/** MD5 as 32 hexadecimal digits. Pacemaker's parameter digests use it; no security property depends on it. */
export const md5 = (text: string): string => hash('md5', text);

/** Identifies a part of the CIB on every member, whatever the order of its fields. */
export const contentDigest = (part: object): string => md5(canonical(part as Json));

/**
 * JSON with sorted object fields. Written out because a `JSON.stringify` replacer that copies each object is three
 * times slower.
 */
function canonical(value: Json): string {
  if (typeof value !== 'object' || value === null) return JSON.stringify(value);
  if (isList(value)) return `[${value.map((element) => canonical(element)).join(',')}]`;
  const fields = Object.keys(value).toSorted(byCodeUnit);
  const parts = fields.flatMap((field) => {
    const inner = value[field];
    return inner === undefined ? [] : [`${JSON.stringify(field)}:${canonical(inner)}`];
  });
  return `{${parts.join(',')}}`;
}

const isList = (value: Json): value is readonly Json[] => Array.isArray(value);
