<!-- Every panel is in the HTML, for search engines and for readers without scripts. All tabs share one selection. -->
<script>
import { ref } from 'vue';

const STORAGE_KEY = 'holdfast-language';
const preferred = ref();
</script>

<script setup>
import { computed, nextTick, onMounted, useId } from 'vue';

const props = defineProps({ labels: String });
const names = props.labels.split(',');
const id = useId();
const selected = computed(() => Math.max(0, names.indexOf(preferred.value)));

onMounted(() => (preferred.value ??= localStorage.getItem(STORAGE_KEY)));

async function select(at) {
  const index = (at + names.length) % names.length;
  const tab = document.getElementById(`${id}-${index}`);
  const { top } = tab.getBoundingClientRect();
  preferred.value = names[index];
  localStorage.setItem(STORAGE_KEY, names[index]);
  await nextTick();
  // The examples above it have changed their heights.
  scrollBy(0, tab.getBoundingClientRect().top - top);
  tab.focus();
}
</script>

<template>
  <div class="example-tabs">
    <div
      role="tablist"
      aria-label="Language"
      @keydown.left="select(selected - 1)"
      @keydown.right="select(selected + 1)"
    >
      <button
        v-for="(name, index) in names"
        :id="`${id}-${index}`"
        :key="name"
        role="tab"
        :aria-selected="index === selected"
        :tabindex="index === selected ? 0 : -1"
        @click="select(index)"
      >
        {{ name }}
      </button>
    </div>
    <div
      v-for="(name, index) in names"
      v-show="index === selected"
      :key="name"
      role="tabpanel"
      :aria-label="name"
    >
      <slot :name="name" />
    </div>
  </div>
</template>
