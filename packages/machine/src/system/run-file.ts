/** Runs a program without a shell. The promise rejects if the program fails. */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';

export const runFile = promisify(execFile);
