/** The media type of JSON texts with a line feed after each. */
export const NDJSON = 'application/x-ndjson';

/** Whether a reader accepts lines but not pages. A reader that accepts both gets a page. */
export function prefersLines(accept: string | undefined): boolean {
  const types = accept?.split(',').map((part) => part.split(';')[0].trim().toLowerCase());
  return types !== undefined && types.includes(NDJSON) && !types.includes('application/json');
}
