/** Oldest version that runs the servers and commands: `engines` of the packages. */
const OLDEST = [22, 19] as const;

/** The reason why this Node.js cannot run Holdfast; undefined when it can. */
export function nodeProblem(version: string): string | undefined {
  const [major = 0, minor = 0] = version.split('.').map(Number);
  if (major > OLDEST[0] || (major === OLDEST[0] && minor >= OLDEST[1])) return undefined;
  return `holdfast needs Node.js ${OLDEST.join('.')} or newer; this is ${version}`;
}

/** Ends the process with a message when this Node.js is too old. Call it before loading what needs a newer one. */
export function requireNode(): void {
  const problem = nodeProblem(process.versions.node);
  if (problem === undefined) return;
  process.stderr.write(`${problem}\n`);
  process.exit(1);
}
