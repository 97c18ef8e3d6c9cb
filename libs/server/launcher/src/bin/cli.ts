#!/usr/bin/env node
/** The command of the package `@holdfast/cli`. */
import { requireNode } from './node-version.ts';

requireNode();

// Another file of the package. A static import would fail before the check.
await import(new URL('commands.js', import.meta.url).href);
