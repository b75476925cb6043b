// Enables Node's compile cache, because compilation takes half of a command's run time. The cache is in the user's own
// directory, never in /tmp, where another user could plant code for root to run.
import module from 'node:module';
import { homedir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';

module.enableCompileCache(join(process.env.XDG_CACHE_HOME || join(homedir(), '.cache'), 'systole', 'compiled'));
