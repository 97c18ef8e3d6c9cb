import { testPages } from '../../framework/page-reader.ts';

testPages('ts');
