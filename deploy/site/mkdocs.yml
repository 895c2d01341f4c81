# The documentation as a static site; see ./build. hooks.py supplies the pages and the navigation.
site_name: Roster
docs_dir: ../../docs
site_dir: ../../.build/site
use_directory_urls: false # keeps relative paths in HTML tags valid
theme:
  name: material
  font: false # it would be loaded from another site
plugins: [search]
hooks: [hooks.py]
