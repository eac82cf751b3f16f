/** Says why a port can't be opened, and what to do about it. */

/** Returns undefined unless `listen` failed with EADDRINUSE or EACCES. `setting` names the port's setting. */
export function portTrouble(thrown: unknown, setting: string): string | undefined {
  const { syscall, code, address, port } = (thrown ?? {}) as Partial<Record<string, string | number>>;
  if (syscall !== 'listen') return undefined;
  if (code === 'EADDRINUSE')
    return `Port ${port} of ${address} is in use (${code}), perhaps by another Winnow. Stop that program, or choose another port in ${setting}.`;
  if (code === 'EACCES') return `This user may not open port ${port} (${code}). Choose one above 1023 in ${setting}.`;
  return undefined;
}
