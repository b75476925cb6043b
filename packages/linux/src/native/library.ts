/**
 * C functions, through the optional package koffi. All calls of C are declared by way of this file, so that a missing koffi, or a
 * library without one of the functions, looks the same everywhere: `problem` says why, and the caller does without.
 */
import { endianness } from 'node:os';
import process from 'node:process';
import type koffi from 'koffi';
import { errorText } from '../system/error-text.ts';

export type Call = (...values: readonly unknown[]) => number;

export type Koffi = typeof koffi;
export type Library = ReturnType<Koffi['load']>;

/** What was made of C's functions, or why they are not to be had here. */
export type Native<T> =
  | { readonly calls: T; readonly problem?: undefined }
  | { readonly calls?: undefined; readonly problem: string };

/** `declare` declares functions of a library, makes something of them, and may throw. `null`: what Node itself contains. */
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

/** For structures that are laid out by hand. @throws Error on a machine where they would be others. */
export function mustBeUsualLayout(koffi: Koffi): void {
  if (koffi.sizeof('void *') !== 8 || endianness() !== 'LE') throw new Error(`not made for ${process.arch}`);
}
