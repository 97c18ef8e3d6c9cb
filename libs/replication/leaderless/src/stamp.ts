/**
 * The first revision above `after` that only the replica at `place` assigns: the place is in the lowest bits. So no two
 * replicas assign the same revision, and a comparison of revisions decides between any two versions.
 *
 * @param places power of two, above every place
 */
export function stampAfter(after: number, place: number, places: number): number {
  const candidate = after - (after % places) + place;
  return candidate > after ? candidate : candidate + places;
}
