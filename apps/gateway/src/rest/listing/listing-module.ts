import { Module } from '@nestjs/common';
import { ListingController } from './listing-controller.ts';

/** Listings, counts and deletions of many keys. */
@Module({ controllers: [ListingController] })
export class ListingModule {}
