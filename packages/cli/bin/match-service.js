#!/usr/bin/env -S node --
// Starts the program that changes a service for the daemon's API from its sources; see launch.js.
import { launch } from './launch.js';

await launch(import.meta.url, '../src/match-service.ts');
