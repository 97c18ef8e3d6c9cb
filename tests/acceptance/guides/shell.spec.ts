import { testPages } from '../../framework/page-reader.ts';

testPages('bash');
