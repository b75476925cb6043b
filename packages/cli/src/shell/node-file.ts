/** Locates this node's configuration file. */
import { resolve } from 'node:path';
import process from 'node:process';
import { type Context, DEFAULT_CONFIG } from './context.ts';

export const nodeFilePath = ({ options }: Context): string =>
  resolve(options.config ?? process.env['SYSTOLE_CONFIG'] ?? DEFAULT_CONFIG);
