/** Hands a file to the browser's downloads. */

/** Some browsers read the file only after the user has chosen a folder. */
const FILE_KEPT_MS = 60_000;

export function saveFile(file: File): void {
  const href = URL.createObjectURL(file);
  Object.assign(document.createElement('a'), { href, download: file.name }).click();
  setTimeout(() => URL.revokeObjectURL(href), FILE_KEPT_MS);
}
