import { Module } from '@nestjs/common';
import { SchemaController } from './schema-controller.ts';

/** The JSON Schemas of keyspaces. */
@Module({ controllers: [SchemaController] })
export class SchemaModule {}
