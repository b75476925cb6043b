/**
 * Loads C libraries through the optional package koffi. Every C call is declared through this file, so a missing koffi
 * or a missing function is handled the same way everywhere: `problem` gives the reason, and the caller falls back.
 */
import { endianness } from 'node:os';
import process from 'node:process';
import type koffi from 'koffi';
import { errorText } from '../system/error-text.ts';

export type Call = (...values: readonly unknown[]) => number;

export type Koffi = typeof koffi;
export type Library = ReturnType<Koffi['load']>;

/** Either an interface built on C functions, or the reason why it is unavailable. */
export type Native<T> =
  | { readonly calls: T; readonly problem?: undefined }
  | { readonly calls?: undefined; readonly problem: string };

/**
 * Loads a library and calls `declare`, which declares its functions and may throw. A `library` of null means the Node
 * executable itself.
 */
export async function callC<T>(
  declare: (c: Library, koffi: Koffi) => T,
  library: string | null = 'libc.so.6',
): Promise<Native<T>> {
  try {
    const { default: koffi } = await import('koffi');
    return { calls: declare(koffi.load(library), koffi) };
  } catch (error) {
    return { problem: errorText(error) };
  }
}

/** Guards code that lays out C structures manually. @throws Error unless the machine is 64-bit and little-endian. */
export function mustBeUsualLayout(koffi: Koffi): void {
  if (koffi.sizeof('void *') !== 8 || endianness() !== 'LE')
    throw new Error(`unsupported architecture: ${process.arch}`);
}
