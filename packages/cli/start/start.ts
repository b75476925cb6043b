/** What `systole` and `crm` of a build run. It lies among the pieces of the shell. */
import { firstPiece, Loader } from './load.ts';

new Loader(import.meta.dirname).require(firstPiece);
