/**
 * Loads C libraries through koffi. The declarations in this directory lay out C structures for a 64-bit little-endian
 * machine, which both supported architectures are.
 */
import type koffi from 'koffi';
import { errorText } from '../system/error-text.ts';

export type Call = (...values: readonly unknown[]) => number;

export type Koffi = typeof koffi;
export type Library = ReturnType<Koffi['load']>;

/** Loads a library, and calls `declare` to declare its functions. */
export async function callC<T>(declare: (c: Library, koffi: Koffi) => T, library = 'libc.so.6'): Promise<T> {
  const { default: koffi } = await import('koffi');
  return declare(koffi.load(library), koffi);
}

/** Either an interface built on C functions, or the reason why it is unavailable. */
export type Native<T> =
  | { readonly calls: T; readonly problem?: undefined }
  | { readonly calls?: undefined; readonly problem: string };

/** For calls that need a library that may not be installed, or that the kernel may refuse. */
export const ifAvailable = <T>(loading: Promise<T>): Promise<Native<T>> =>
  loading.then(
    (calls) => ({ calls }),
    (error: unknown) => ({ problem: errorText(error) }),
  );
